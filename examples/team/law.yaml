can: Answers questions about employment law
knowledge: ./law
model: auto
