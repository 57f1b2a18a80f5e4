kolla_base_distro: debian
network_interface: host0
kolla_internal_vip_address: 192.0.2.10
enable_openstack_core: false
enable_keystone: true
enable_glance: true
enable_placement: true
