all:
  vars:
    os_check: false  # The host has Debian 13.
    system_is_container: true
    deb12cis_rule_1_2_2_1: false  # The system upgrade depends on the age of the host's image.
    deb12cis_rule_5_2_4: false  # The login user has no password for sudo.
    deb12cis_rule_6_1_2_1_3: false  # There is no server to upload the journal to.
    # A lab host shares its kernel with the machine: no AppArmor, kernel modules or firewall.
    deb12cis_rule_1_3_1_1: false
    deb12cis_rule_3_2_1: false
    deb12cis_rule_3_2_2: false
    deb12cis_rule_3_2_3: false
    deb12cis_rule_3_2_4: false
    deb12cis_section4: false
