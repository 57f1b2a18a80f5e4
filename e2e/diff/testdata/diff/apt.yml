- name: apt
  state: "dpkg -l hello tree sl voltest 2>/dev/null | tail -n +6"
  tasks:
    - apt: {name: hello}
    - apt: {name: hello, state: present}
    - apt: {name: [hello, tree], state: present}
    - apt: {name: hello, state: latest}
    - apt: {pkg: "tree", state: absent}
    - apt: {pkg: "tree", state: absent, purge: true}
    - apt: {name: hello, update_cache: true, cache_valid_time: 3600}
    - apt: {update_cache: true}
    - apt: {update_cache: true, cache_valid_time: 86400}
    - apt: {name: nosuchpackage}
    - apt: {name: "hello=0.0"}
    - apt: {name: "hello=2.*"}
    - apt: {name: "sl*", state: absent}
    - apt: {deb: /srv/deb/voltest_1.0.deb}
    - apt: {deb: /srv/deb/voltest_1.0.deb}
    - apt: {deb: /srv/deb/voltest_2.0.deb}
    - apt: {deb: /srv/deb/none.deb}
    - apt: {name: voltest, state: absent}
    - apt: {autoremove: true}
    - apt: {autoclean: true}
    - apt: {clean: true}
    - apt: {upgrade: dist}
    - apt: {name: hello, default_release: nosuch}
    - apt: {name: hello, state: nonsense}
    - apt: {name: ""}
    - apt: {name: []}
    - apt: {}
    - apt: {name: hello, allow_unauthenticated: true, install_recommends: false, dpkg_options: "force-confold"}
    - apt: {name: hello, state: build-dep}
    - apt: name=hello,tree state=absent
    - package: {name: hello, state: present}
    - package: {name: hello, state: absent}
    - package: {name: hello, use: nosuch}
    - apt: {name: hello, only_upgrade: true}
    - apt: {name: "{{ item }}"}
      loop: [git, cron]
- name: apt natively
  state: "dpkg -l hello tree sl netcat-openbsd voltest 2>/dev/null | tail -n +6; apt-mark showmanual | grep -E '^(hello|tree|sl|netcat.*)$'; ls /usr/sbin/policy-rc.d 2>/dev/null || true"
  tasks:
    - apt: {name: [sl, tree], state: latest, update_cache: true, cache_valid_time: 3600}
    - apt: {name: "tree=2*"}
    - apt: {name: "tree>=1.0", state: latest}
    - apt: {name: "nosuch*"}
    - apt: {name: "slx?", state: absent}
    - apt: {name: awk}
    - apt: {name: netcat}
    - apt: {name: netcat-openbsd, install_recommends: true, policy_rc_d: 101, lock_timeout: 10}
    - apt: {name: hello, dpkg_options: "force-confold", fail_on_autoremove: true}
    - apt: {name: [hello, tree], only_upgrade: true, state: latest}
    - apt: {name: [sl, nosuchpackage, netcat-openbsd], state: absent, purge: true, autoremove: true}
    - apt: {name: "hello=0.0", state: absent}
    - apt: {name: hello, state: absent, policy_rc_d: 0}
    - apt: {name: dpkg, state: absent}
    - apt: {upgrade: safe}
    - apt: {upgrade: full, autoremove: true}
    - apt: {name: "*", state: latest}
    - apt: {autoremove: true, purge: true}
    - apt: {name: tree, default_release: stable}
    - apt: {clean: true, name: tree}
- name: apt as deploy
  play: {become: false}
  tasks:
    - apt: {name: git}
    - apt: {name: hello}
    - apt: {update_cache: true}
- name: apt sources
  tasks:
    - apt_repository: {repo: "deb http://example.org/debian stable main", update_cache: false, filename: vtest}
    - apt_repository: {repo: "deb http://example.org/debian stable main", update_cache: false, filename: vtest, state: absent}
    - deb822_repository: {name: vt, types: deb, uris: "http://example.org", suites: stable, components: main}
    - deb822_repository: {name: vt, state: absent}
