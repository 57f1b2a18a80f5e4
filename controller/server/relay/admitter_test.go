package relay

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testneed"
	"volant/wire/outbound"
)

// admitWith sets the admit command, and returns a link that requires it.
func (s site) admitWith(e model.Enrollment, command ...string) string {
	s.Projects.Settings.Relay.Admit = command
	s.Admitter = NewAdmitter(command, s.Projects.Dir, os.Environ(), s.Log)
	e.Proof = true
	return s.link(e)
}

func (s site) wantAdmission(agent int, token, proof, want string) {
	s.Helper()
	if got := s.join(agent, outbound.Hello{Token: token, Name: "claimed", Proof: proof}); !matches(got, want) {
		s.Errorf("agent %d: expected %q, got %q", agent, want, got)
	}
}

func TestExampleAdmitsBySignedDocument(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		testneed.Programs(t, "openssl", "python3")
		s := openSite(t)
		cloud, cloudErr := rsa.GenerateKey(rand.Reader, 2048)
		other, otherErr := rsa.GenerateKey(rand.Reader, 2048)
		example, err := filepath.Abs("../../../contrib/admit.py")
		if cloudErr != nil || otherErr != nil || err != nil {
			t.Fatal(cloudErr, otherErr, err)
		}
		public, _ := x509.MarshalPKIXPublicKey(cloud.Public()) // it knows RSA
		if err := os.WriteFile(filepath.Join(s.Projects.Dir, "cloud.pem"), pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), 0o600); err != nil {
			t.Fatal(err)
		}
		proof := func(key *rsa.PrivateKey, account, instance string) string {
			document := fmt.Sprintf(`{"accountId": %q, "instanceId": %q, "region": "eu-1"}`, account, instance)
			sum := sha256.Sum256([]byte(document))
			signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
			if err != nil {
				t.Fatal(err)
			}
			text, _ := json.Marshal(map[string]any{"document": document, "signature": signature})
			return string(text)
		}
		token := s.admitWith(model.Enrollment{Groups: []string{"web"}, Ephemeral: time.Minute}, "python3", example, "cloud.pem", "42", "infra")
		s.wantAdmission(1, token, "", "requires a proof")
		for _, wrong := range []string{"[]", proof(other, "42", "db"), proof(cloud, "43", "db"), strings.Replace(proof(cloud, "42", "i-1"), "i-1", "db", 1)} {
			s.wantAdmission(1, token, wrong, "not accepted")
		}
		s.wantAdmission(1, token, proof(cloud, "42", "db"), "infra-db") // which has variables
		if groups := fmt.Sprint(s.host("infra-db").Groups); groups != "[eu_1 web]" {
			t.Errorf("expected the groups of the link and of the command, got %s", groups)
		}
		run(2, s.server())
		s.wantHosts("after a minute", "")
		s.wantAdmission(2, token, proof(cloud, "42", "db"), "already enrolled with this identity")
		s.wantAdmission(1, token, "", "infra-db")
		s.wantAdmission(3, s.link(model.Enrollment{}), "[]", "claimed")
	})
}

func TestAdmitCommandIsCheckedAndBounded(t *testing.T) {
	s := newSite(t)
	var log bytes.Buffer
	s.Log = slog.New(slog.NewTextHandler(&log, nil))
	const secret, failed = "walnut", "could not verify"
	for i, c := range []struct{ script, want string }{
		{`grep -q '"proof":"walnut","name":"claimed","agent_key":"MDAw.*","address":"192.0.2.0","link":{"id":1,.*"names":\["web-\*"' && echo '{"identity": "a", "name": "web-a"}'`, "web-a"},
		{`echo '{"identity": "b", "name": "web-A"}'`, "another host is enrolled"},
		{`echo '{"identity": "b", "name": "db"}'`, "does not allow"},
		{`echo '{"name": "web-b"}'`, failed},
		{`echo '{"identity": "b", "name": "web-{{x}}"}'`, failed},
		{`echo '{"identity": "b", "name": "web-b", "groups": ["all"]}'`, failed},
		{`echo '{"identity": "b", "name": "web-b"}'; exit 2`, failed},
		{`echo '{"identity": "b", "name": "web-b"}'; printf %20000s`, failed},
		{`tee /dev/stderr`, failed},
		{`sleep 60`, failed},
	} {
		s.wantAdmission(i, s.admitWith(model.Enrollment{Names: []string{"web-*"}}, "sh", "-c", c.script), secret, c.want)
	}
	if strings.Contains(log.String(), secret) {
		t.Errorf("expected no proof in the log:\n%s", &log)
	}
}

func TestRejectedHostCannotKeepTheAdmitCommandRunning(t *testing.T) {
	s := newSite(t)
	token := s.admitWith(model.Enrollment{}, "sh", "-c", "exit 1")
	s.Admitter.rejections = counter{since: time.Now().Add(time.Hour), counts: map[string]int{}} // the window outlasts a slow test
	for range maxRejections {
		s.wantAdmission(1, token, "x", "not accepted")
	}
	s.wantAdmission(1, token, "y", "too many proofs")
	s.wantAdmission(2, token, "x", "not accepted")
}
