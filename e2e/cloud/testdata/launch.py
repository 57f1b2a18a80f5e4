"""Launches an instance for each argument NAME=ADDRESS in the EC2 that AWS_ENDPOINT_URL names."""

import ipaddress
import sys

import boto3

hosts = dict(argument.split("=") for argument in sys.argv[1:])
network = str(ipaddress.ip_network(next(iter(hosts.values())) + "/24", strict=False))

ec2 = boto3.client("ec2", region_name="eu-west-1")
vpc = ec2.create_vpc(CidrBlock=network)["Vpc"]["VpcId"]
subnet = ec2.create_subnet(VpcId=vpc, CidrBlock=network)["Subnet"]["SubnetId"]
for name, address in hosts.items():
    # Whoever may tag an instance must not be able to run a template on the controller.
    tags = {"Name": name, "Role": "web-server", "Note": "{{ 6 * 7 }}"}
    ec2.run_instances(
        ImageId="ami-12345678",
        InstanceType="t3.micro",
        MinCount=1,
        MaxCount=1,
        SubnetId=subnet,
        PrivateIpAddress=address,
        TagSpecifications=[{"ResourceType": "instance", "Tags": [{"Key": k, "Value": v} for k, v in tags.items()]}],
    )
