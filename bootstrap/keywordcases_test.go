package bootstrap

import (
	"crypto/rand"
	"errors"

	"golang.org/x/crypto/ssh"
)

// keywordCase is a login on which one row of sshconfig.Keywords or sshconfig.Options has an effect.
// Words in capitals are replaced; see newKeywordBench.
type keywordCase struct {
	set    string // lines of ssh_config, or arguments; the first word names the row
	with   string // further lines, which also apply without set
	known  string // known_hosts; "": the host's key
	noKey  bool   // the server takes only the password
	server func(*ssh.ServerConfig)
}

const (
	throughRelay = "ProxyCommand SELF relay PORT"
	byName       = "HostName localhost\nAddressFamily inet\nStrictHostKeyChecking accept-new"
)

var keywordCases = []keywordCase{
	{set: "HostName localhost", with: "AddressFamily inet\nStrictHostKeyChecking accept-new"},
	{set: "Port SECOND"},
	{set: "User other"},
	{set: `ProxyCommand sh -c "echo proxy %r >> MARK; exec SELF relay %p"`},
	{set: "ProxyUseFdpass yes", with: throughRelay},
	{set: "AddressFamily inet6"},
	{set: "BindAddress 127.0.0.5"},
	{set: "BindInterface nosuch0"},
	{set: "Host other", with: "User other"},
	{set: "Match originalhost other", with: "User other"},
	{set: "Include DIR/included"},
	{set: "Tag blue\nMatch tagged blue\nUser other"},
	{set: "IgnoreUnknown Future", with: "Future yes"},
	{set: "CanonicalizeHostname yes", with: "Match canonical\nProxyCommand sh -c \"echo again >> MARK; exec SELF relay PORT\""},
	{set: "CanonicalizeFallbackLocal no", with: "CanonicalizeHostname yes\n" + byName},
	{
		set: "CanonicalizeMaxDots 0",
		with: "CanonicalizeHostname always\nCanonicalizeFallbackLocal no\nHostName a.invalid\n" +
			"StrictHostKeyChecking accept-new\n" + throughRelay,
	},
	{set: "-o ConnectTimeout=1", with: `ProxyCommand sh -c "sleep 3; exec SELF relay PORT"`},
	{set: "LocalCommand echo local %r >> MARK", with: "PermitLocalCommand yes"},
	{set: "PermitLocalCommand yes", with: "LocalCommand echo local >> MARK"},

	{set: "BatchMode yes", noKey: true},
	{set: "CertificateFile DIR/certificate"},
	{set: "IdentitiesOnly yes", with: "IdentityAgent SOCKET"},
	{set: "IdentityAgent SOCKET"},
	{set: "IdentityFile DIR/stranger"},
	{set: "KbdInteractiveAuthentication no", noKey: true, server: onlyInteractive},
	{set: "NumberOfPasswordPrompts 0", noKey: true},
	{set: "PasswordAuthentication no", noKey: true},
	{set: "PreferredAuthentications password"},
	{set: "PubkeyAuthentication no"},

	{set: "GlobalKnownHostsFile DIR/trusted", known: "#"},
	{set: "HashKnownHosts yes", with: "StrictHostKeyChecking accept-new", known: "#"},
	{set: "HostKeyAlias alias", known: "alias HOSTKEY"},
	{set: "NoHostAuthenticationForLocalhost yes", known: "#"},
	{set: "StrictHostKeyChecking accept-new", known: "#"},
	{set: "UserKnownHostsFile DIR/trusted", known: "#"},
	{set: "KnownHostsCommand /bin/cat DIR/trusted", known: "#"},
	{set: "RevokedHostKeys DIR/revoked"},

	{set: "CASignatureAlgorithms ssh-ed25519", known: "@cert-authority * AUTHORITY", server: certifiedByRSA},
	{set: "Ciphers aes256-ctr", server: func(c *ssh.ServerConfig) { c.Ciphers = []string{ssh.CipherAES128CTR} }},
	{set: "HostKeyAlgorithms rsa-sha2-256"},
	{set: "KexAlgorithms ecdh-sha2-nistp256", server: func(c *ssh.ServerConfig) { c.KeyExchanges = []string{ssh.KeyExchangeCurve25519} }},
	{set: "MACs hmac-sha2-256", with: "Ciphers aes128-ctr", server: func(c *ssh.ServerConfig) { c.MACs = []string{ssh.HMACSHA512} }},
	{set: "PubkeyAcceptedAlgorithms rsa-sha2-512"},
	{
		set: "RequiredRSASize 3072", with: "HostKeyAlgorithms rsa-sha2-256", known: "NAME AUTHORITY",
		server: func(c *ssh.ServerConfig) { c.AddHostKey(hostKeys()["RSA"]) },
	},

	{set: "RemoteCommand true"},
	{set: "RefuseConnection retired"},
	{set: "-F DIR/elsewhere"},
	{set: "-o User=other"},
	{set: "-G"},
	{set: "-O check"},
	{set: "-Q kex"},
	{set: "-V"},
	{set: "-Z"},
}

// passedOn are settings whose effect needs a FIDO device or macOS. They are compared only as far as
// the configuration that ssh ends up with.
var passedOn = []string{
	"SecurityKeyProvider /nonexistent.so",
	"UseKeychain yes",
}

// testedElsewhere names the package and the test for each of the other rows.
var testedElsewhere = map[string]string{
	"-W":                      "bootstrap TestRefusedByName",
	"AddKeysToAgent":          "bootstrap TestAddKeysToAgent",
	"CheckHostIP":             "bootstrap TestAddressIsNoted",
	"ClearAllForwardings":     "e2e/ssh TestPortForwards",
	"ControlPath":             "bootstrap TestSharedConnection",
	"ControlPersist":          "e2e/ssh TestKeptConnections",
	"DynamicForward":          "e2e/ssh TestPortForwards",
	"ExitOnForwardFailure":    "e2e/ssh TestPortForwards",
	"ForkAfterAuthentication": "bootstrap TestRefusedByName",
	"ForwardAgent":            "e2e/ssh TestForwardAgentWithBecome",
	"ForwardX11":              "e2e/ssh TestForwardX11",
	"ForwardX11Timeout":       "e2e/ssh TestForwardX11",
	"ForwardX11Trusted":       "e2e/ssh TestForwardX11",
	"GatewayPorts":            "e2e/ssh TestOptionsOfForwards",
	"LocalForward":            "e2e/ssh TestPortForwards",
	"PermitRemoteOpen":        "e2e/ssh TestOptionsOfForwards",
	"ProxyJump":               "e2e/ssh TestTrafficStaysBehindProxy",
	"RemoteForward":           "e2e/ssh TestPortForwards",
	"SendEnv":                 "e2e/ssh TestSendEnv",
	"ServerAliveInterval":     "bootstrap TestServerAliveInterval",
	"SessionType":             "bootstrap TestRefusedByName",
	"SetEnv":                  "e2e/ssh TestSendEnv",
	"StreamLocalBindMask":     "e2e/ssh TestOptionsOfForwards",
	"StreamLocalBindUnlink":   "e2e/ssh TestOptionsOfForwards",
	"XAuthLocation":           "e2e/ssh TestForwardX11",
}

func onlyInteractive(c *ssh.ServerConfig) {
	check := c.PasswordCallback
	c.PasswordCallback = nil
	c.KeyboardInteractiveCallback = func(m ssh.ConnMetadata, ask ssh.KeyboardInteractiveChallenge) (*ssh.Permissions, error) {
		answers, err := ask("", "", []string{"Password: "}, []bool{false})
		if err != nil || len(answers) != 1 {
			return nil, errors.New("no answer")
		}
		return check(m, []byte(answers[0]))
	}
}

// certifiedByRSA gives the server a host certificate.
func certifiedByRSA(c *ssh.ServerConfig) {
	key := hostKeys()["ED"]
	cert := &ssh.Certificate{Key: key.PublicKey(), CertType: ssh.HostCert, ValidPrincipals: []string{"127.0.0.1"}, ValidBefore: ssh.CertTimeInfinity}
	if err := cert.SignCert(rand.Reader, hostKeys()["RSA"]); err != nil {
		panic(err)
	}
	signer, err := ssh.NewCertSigner(cert, key)
	if err != nil {
		panic(err)
	}
	c.AddHostKey(signer)
}
