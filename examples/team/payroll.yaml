can: Answers questions about payroll records
knowledge: ./payroll
model: auto
