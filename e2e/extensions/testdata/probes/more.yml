of_include_vars: included
