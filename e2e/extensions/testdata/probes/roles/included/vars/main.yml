of_included: included
