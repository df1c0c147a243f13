can: Answers questions about the employee handbook
knowledge: ./handbook
model: auto
