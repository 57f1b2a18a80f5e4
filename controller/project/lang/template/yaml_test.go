package template_test

import (
	"testing"

	"volant/internal/py/value"
)

// TestVaultedYAML: encrypted values stay encrypted unless they are asked for.
func TestVaultedYAML(t *testing.T) {
	secret := &value.Vault{Ciphertext: "$ANSIBLE_VAULT;1.1;AES256\n6162\n", Decrypt: func() (string, error) { return "hello", nil }}
	for text, want := range map[string]string{
		"{{ {'a': v} | to_nice_yaml }}":                                  "a: !vault |\n    $ANSIBLE_VAULT;1.1;AES256\n    6162\n",
		"{{ {'a': [v]} | to_nice_yaml(vault_behavior='decrypt') }}":      "a:\n- hello\n",
		"{{ {'a': v} | to_nice_yaml(vault_behavior='keep_encrypted') }}": "a: !vault |\n    $ANSIBLE_VAULT;1.1;AES256\n    6162\n",
	} {
		got, _, err := scope(t, value.DictOf("v", secret)).Render(op(text))
		if s, _ := value.Text(got); err != nil || s != want {
			t.Errorf("%s: %q %v, want %q", text, got, err, want)
		}
	}
}
