plugin: amazon.aws.aws_ec2
regions: [eu-west-1]
hostnames: ["tag:Name"]
keyed_groups:
  - {key: tags.Role, prefix: role}
  - {key: placement.availability_zone, parent_group: zones}
compose:
  ansible_host: private_ip_address
