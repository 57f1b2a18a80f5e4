- name: included {{ item }}
  debug: {msg: "inc {{ item }}"}
