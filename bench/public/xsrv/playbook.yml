- hosts: all
  vars:
    openldap_fqdn: ldap.example.org
    openldap_domain: example.org
    openldap_organization: Example
    openldap_base_dn: dc=example,dc=org
    openldap_admin_password: admin-password
    openldap_bind_password: bind-password
    openldap_setup_lam: false
  roles: [nodiscc.xsrv.common, nodiscc.xsrv.openldap]
