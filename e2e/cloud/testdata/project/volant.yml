jobs:
  site:
    playbook: site.yml
    inventory: fleet.aws_ec2.yml
    vars: {release: rollout}
    env:
      AWS_ACCESS_KEY_ID: not-a-key
      AWS_SECRET_ACCESS_KEY: {secret: aws}
      AWS_EC2_METADATA_DISABLED: "true"
      AWS_ENDPOINT_URL: http://127.0.0.1:5000
    rollout:
      waves: [1, 100%]
