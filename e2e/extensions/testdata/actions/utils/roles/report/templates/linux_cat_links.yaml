- example: eth0 is up
  getval: '(?P<name>\S+) is (?P<state>up|down)'
  result:
    "{{ name }}": {up: "{{ state == 'up' }}"}
