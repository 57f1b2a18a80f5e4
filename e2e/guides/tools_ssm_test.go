package guides

import (
	"strings"
	"testing"
)

// localSession takes the place of the AWS CLI. It connects its input and output to the port of the
// session on this machine.
const localSession = `#!/bin/bash
echo "$*" >>~/sessions
exec 3<>"/dev/tcp/$(cat ~/address)/${8#portNumber=}"
cat <&3 &
cat >&3
kill $!
`

func TestToolsGuideForSystemsManager(t *testing.T) {
	t.Parallel()
	s := newShop(t, "process", "web1")
	s.write("~/aws-bin/aws", localSession)
	s.must("chmod +x ~/aws-bin/aws; PATH=~/aws-bin:$PATH; export ANSIBLE_HOST_KEY_CHECKING=false")
	s.must("mkdir -p group_vars; volant inventory -i inventory --host web1 > login; mv login group_vars/all.yml; jq -r .ansible_host group_vars/all.yml > ~/address")
	s.open("tools.md").only("AWS Systems Manager").rest()
	const want = "ssm start-session --target i-0123456789abcdef0 --document-name AWS-StartSSHSession --parameters portNumber="
	if sessions := s.must("cat ~/sessions"); !strings.HasPrefix(sessions, want) || strings.Count(sessions, want) > 2 {
		t.Errorf("expected at most two sessions with the instance, got:\n%s", sessions)
	}
}
