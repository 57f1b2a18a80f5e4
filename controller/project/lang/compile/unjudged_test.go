package compile

import "testing"

func TestVariablesOfSkipsAttributes(t *testing.T) {
	got := ""
	variablesOf(`x.stdout | default('y') and z[0] in w.z and "q" != r`, func(name string) { got += name + " " })
	if want := "x and z 0 in w and r "; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestCheckModeSupportIsReadFromSource(t *testing.T) {
	for text, want := range map[string]bool{
		"module = AnsibleModule(argument_spec=spec)":                                      false,
		"module = AnsibleModule(spec, supports_check_mode = True)":                        true,
		"attributes:\n    check_mode:\n        support: none\nAnsibleModule(spec)":        false,
		"attributes:\n    check_mode:\n        details: some\n        support: partial\n": true,
		"nothing is known of it": true,
	} {
		if got := checksMode([]byte(text)); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}
