- name: dnf
  state: "rpm -qa | sort"
  tasks:
    - dnf: {name: lab-one, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: [lab-one, lab-release], state: present, use: dnf4}
    - dnf: {name: "lab-one,lab-old", state: installed, use_backend: "{{ dnf_backend }}"}
      register: d1
    - dnf: {name: lab-none, state: absent, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: [lab-none, lab-available], state: removed, use_backend: yum4}
    - dnf: {name: "{{ item }}", use_backend: "{{ dnf_backend }}"}
      loop: [lab-one, lab.dot, java-11-lab, lab-capability]
    - dnf: {name: lab-available, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-available, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-available, state: absent, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-available, state: absent, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-old, use_backend: "{{ dnf_backend }}", allow_downgrade: true, enablerepo: lab, disablerepo: "*"}
    - dnf: {name: lab-old, state: latest, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-old, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-old-1.0, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-none, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: "lab-o*", use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-one, exclude: lab-one, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-one, update_cache: true, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: "lab-one lab-old", use_backend: "{{ dnf_backend }}"}
    - dnf: {list: lab-one, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-one, state: nonsense, use_backend: "{{ dnf_backend }}"}
    - dnf: {name: lab-one, use_backend: "{{ dnf_backend }}", use: dnf}
    - dnf: {use_backend: "{{ dnf_backend }}"}
    - package_facts: {manager: rpm}
    - package_facts: {manager: [dnf, yum]}
- name: dnf as deploy
  play: {become: false}
  tasks:
    - dnf: {name: lab-one, use_backend: "{{ dnf_backend }}"}
