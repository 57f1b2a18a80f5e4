package agenthome

// CredentialFollows is the environment variable that tells `volant-agent uninstall` to read a
// Credential, as JSON, from standard input. Earlier releases ignore it; they would reject a flag.
const CredentialFollows = "VOLANT_CREDENTIAL_ON_STDIN" //nolint:gosec // a name

// Credential is the password with which a become method becomes a user.
type Credential struct {
	Method   string `json:"method"`
	User     string `json:"user"`
	Password string `json:"password"`
}
