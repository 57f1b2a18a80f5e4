web_root: /var/tmp/site
web_workers: 2
web_pages:
  - {name: index, title: Welcome}
  - {name: about, title: About us}
  - {name: contact, title: Contact}
