package secrecy_test

import (
	"strings"
	"testing"

	"volant/controller/project/secrecy"
)

func TestNamesOfSecretsAreRecognized(t *testing.T) {
	for names, want := range map[string]bool{
		"api_password shop_api_token db_password_prod dbPassword PGPASSWORD secrets client_secret X-Api-Key PRIVATE-TOKEN Proxy-Authorization " +
			"Cookie db_pass root_pw ssh_key_passphrase url_password secret_key_base AWS_SECRET_ACCESS_KEY --password": true,
		"token_path password_authentication secret_dir update_password PasswordAuthentication NOPASSWD PWD key public_key bypass passenger " +
			"token_url password_min_length --password-stdin --no-password fastcgi_pass tokenizer author": false,
	} {
		for name := range strings.FieldsSeq(names) {
			if secrecy.SecretName(name) != want {
				t.Errorf("expected secrecy.SecretName(%q) to be %v", name, want)
			}
		}
	}
}
