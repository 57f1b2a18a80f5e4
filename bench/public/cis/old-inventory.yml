all:
  vars:
    os_check: false  # The host has Debian 13.
    system_is_container: true
    deb12cis_rule_1_2_2_1: false  # The system upgrade depends on the age of the host's image.
    deb12cis_rule_5_2_4: false  # The login user has no password for sudo.
    deb12cis_rule_6_2_1_2_3: false  # There is no server to upload the journal to.
    # A lab host shares its kernel with the machine, and this commit's list of rules for containers is incomplete.
    deb12cis_section3: false
    deb12cis_section4: false
    # Kernel modules
    deb12cis_rule_1_1_1_1: false
    deb12cis_rule_1_1_1_2: false
    deb12cis_rule_1_1_1_3: false
    deb12cis_rule_1_1_1_4: false
    deb12cis_rule_1_1_1_5: false
    deb12cis_rule_1_1_1_6: false
    deb12cis_rule_1_1_1_7: false
    deb12cis_rule_1_1_1_8: false
    # Mounts
    deb12cis_rule_1_1_2_1_1: false
    deb12cis_rule_1_1_2_1_2: false
    deb12cis_rule_1_1_2_1_3: false
    deb12cis_rule_1_1_2_1_4: false
    deb12cis_rule_1_1_2_2_1: false
    deb12cis_rule_1_1_2_2_2: false
    deb12cis_rule_1_1_2_2_3: false
    deb12cis_rule_1_1_2_2_4: false
    deb12cis_rule_1_1_2_3_1: false
    deb12cis_rule_1_1_2_3_2: false
    deb12cis_rule_1_1_2_3_3: false
    deb12cis_rule_1_1_2_4_1: false
    deb12cis_rule_1_1_2_4_2: false
    deb12cis_rule_1_1_2_4_3: false
    deb12cis_rule_1_1_2_5_1: false
    deb12cis_rule_1_1_2_5_2: false
    deb12cis_rule_1_1_2_5_3: false
    deb12cis_rule_1_1_2_5_4: false
    deb12cis_rule_1_1_2_6_1: false
    deb12cis_rule_1_1_2_6_2: false
    deb12cis_rule_1_1_2_6_3: false
    deb12cis_rule_1_1_2_6_4: false
    deb12cis_rule_1_1_2_7_1: false
    deb12cis_rule_1_1_2_7_2: false
    deb12cis_rule_1_1_2_7_3: false
    deb12cis_rule_1_1_2_7_4: false
    # AppArmor
    deb12cis_rule_1_3_1_1: false
    deb12cis_rule_1_3_1_2: false
    deb12cis_rule_1_3_1_3: false
    deb12cis_rule_1_3_1_4: false
    # sysctl
    deb12cis_rule_1_5_1: false
    deb12cis_rule_1_5_2: false
    deb12cis_rule_1_5_3: false
    deb12cis_rule_1_5_4: false
    # The clock
    deb12cis_rule_2_3_1_1: false
    deb12cis_rule_2_3_2_1: false
    deb12cis_rule_2_3_2_2: false
    deb12cis_rule_2_3_3_1: false
    deb12cis_rule_2_3_3_2: false
    deb12cis_rule_2_3_3_3: false
    # Wireless modules
    deb12cis_rule_3_1_2: false
    # AIDE
    deb12cis_rule_6_1_1: false
    deb12cis_rule_6_1_2: false
    # auditd
    deb12cis_rule_6_3_1_1: false
    deb12cis_rule_6_3_1_2: false
    deb12cis_rule_6_3_1_3: false
    deb12cis_rule_6_3_1_4: false
    deb12cis_rule_6_3_2_1: false
    deb12cis_rule_6_3_2_2: false
    deb12cis_rule_6_3_2_3: false
    deb12cis_rule_6_3_2_4: false
    deb12cis_rule_6_3_3_1: false
    deb12cis_rule_6_3_3_2: false
    deb12cis_rule_6_3_3_3: false
    deb12cis_rule_6_3_3_4: false
    deb12cis_rule_6_3_3_5: false
    deb12cis_rule_6_3_3_6: false
    deb12cis_rule_6_3_3_7: false
    deb12cis_rule_6_3_3_8: false
    deb12cis_rule_6_3_3_9: false
    deb12cis_rule_6_3_3_10: false
    deb12cis_rule_6_3_3_11: false
    deb12cis_rule_6_3_3_12: false
    deb12cis_rule_6_3_3_13: false
    deb12cis_rule_6_3_3_14: false
    deb12cis_rule_6_3_3_15: false
    deb12cis_rule_6_3_3_16: false
    deb12cis_rule_6_3_3_17: false
    deb12cis_rule_6_3_3_18: false
    deb12cis_rule_6_3_3_19: false
    deb12cis_rule_6_3_3_20: false
    deb12cis_rule_6_3_3_21: false
    deb12cis_rule_6_3_4_1: false
    deb12cis_rule_6_3_4_2: false
    deb12cis_rule_6_3_4_3: false
    deb12cis_rule_6_3_4_4: false
    deb12cis_rule_6_3_4_5: false
    deb12cis_rule_6_3_4_6: false
    deb12cis_rule_6_3_4_7: false
    deb12cis_rule_6_3_4_8: false
    deb12cis_rule_6_3_4_9: false
    deb12cis_rule_6_3_4_10: false
