- name: sent
  as: [root, plain, login, direct]
  passes: [check, first, second]
  prep: "mkdir tar gz xz zip; chmod 777 *"
  tasks:
    - unarchive: {src: "arch.{{ item }}", dest: "{{ d }}/{{ item | split('.') | last }}"}
      loop: [tar, tar.gz, tar.xz, zip]
- name: on the host
  as: [root, plain, login, direct]
  passes: [check, first, second]
  prep: >-
    mkdir in tar tgz txz zip; chmod 777 *; cd in; echo 1 > 1; mkdir s; echo 2 > s/2; chmod 640 1; ln -s 1 l; touch -d 2024-01-01 1 s/2;
    for f in tar tgz txz; do tar --sort=name --mtime=2024-01-01 -acf ../a.$f .; done;
    python3 -c 'import zipfile; z = zipfile.ZipFile("../a.zip", "w"); [z.writestr(zipfile.ZipInfo(n, (2024, 1, 2, 3, 4, 6)), n) for n in ("1", "s/2")]'; cd ..; chmod 644 a.*
  tasks:
    - unarchive: {src: "{{ d }}/a.{{ item }}", dest: "{{ d }}/{{ item }}", remote_src: true}
      loop: [tar, tgz, txz, zip]
- name: choosing
  as: [root, plain, login, direct]
  prep: "mkdir a b c e; chmod 777 *"
  tasks:
    - unarchive: {src: arch.tar.gz, dest: "{{ d }}/a", exclude: ["d/*"], list_files: true}
    - unarchive: {src: arch.zip, dest: "{{ d }}/b", include: [a.txt], list_files: true}
    - unarchive: {src: arch.tar, dest: "{{ d }}/c", mode: "u=rwX,go=", keep_newer: true}
    - unarchive: {src: arch.tar.xz, dest: "{{ d }}/e", extra_opts: [--strip-components, "1"], creates: "{{ d }}/e/b.txt"}
    - unarchive: {src: arch.tar.xz, dest: "{{ d }}/e", owner: svc}
- name: over files
  as: [root, plain, login, direct]
  prep: "echo older > a.txt; mkdir l; chmod 777 . l; chmod 666 a.txt"
  tasks:
    - unarchive: {src: arch.tar, dest: "{{ d }}"}
    - unarchive: {src: "{{ playbook_dir }}/files/arch.zip", dest: "{{ d }}/", remote_src: false}
