of_role: "{{ word }} in the role"
