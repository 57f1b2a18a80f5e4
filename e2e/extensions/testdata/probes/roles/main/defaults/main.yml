default_of_role: default
