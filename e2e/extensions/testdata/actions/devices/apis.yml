- hosts: checkpoint
  gather_facts: false
  ignore_errors: true
  tasks:
    - check_point.mgmt.cp_mgmt_access_layers: {state: gathered, config: {name: web}}
    - check_point.mgmt.cp_mgmt_access_rules: {layer: web, rules: [{name: web}]}
    - check_point.mgmt.cp_mgmt_hosts: {state: gathered, config: {name: web}}
    - check_point.mgmt.cp_mgmt_threat_layers: {state: gathered, config: {name: web}}

- hosts: qradar
  gather_facts: false
  ignore_errors: true
  tasks:
    - ibm.qradar.qradar_analytics_rules: {state: gathered, config: {id: 1}}
    - ibm.qradar.qradar_log_sources_management: {state: gathered}

- hosts: sonic
  gather_facts: false
  ignore_errors: true
  tasks:
    - dellemc.enterprise_sonic.sonic_api: {url: data/system, method: GET, status_code: 200}

- hosts: splunk
  gather_facts: false
  ignore_errors: true
  tasks:
    - splunk.es.splunk_adaptive_response_notable_events: {state: gathered, config: [{correlation_search_name: web}]}
    - splunk.es.splunk_correlation_searches: {state: gathered, config: [{name: web}]}
    - splunk.es.splunk_data_inputs_monitor: {state: gathered, config: [{name: /var/log}]}
    - splunk.es.splunk_data_inputs_network: {state: gathered, config: [{protocol: udp, name: "514"}]}
