package ask

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseReturnsTermsOrError(t *testing.T) {
	for text, want := range map[string][]Term{
		"openssl":                                      {{"package", "openssl", "", ""}},
		"openssl older than 3.0.16":                    {{"package", "openssl", "<", "3.0.16"}},
		"openssl<3.0.16":                               {{"package", "openssl", "<", "3.0.16"}},
		"package linux-image-* at least 1:6":           {{"package", "linux-image-*", ">=", "1:6"}},
		"package \"fact\" is not there":                {{"package", "fact", "missing", ""}},
		"runs kernel 6.1":                              {{"kernel", "", "=", "6.1"}},
		"kernel contains cloud":                        {{"kernel", "", "contains", "cloud"}},
		"fact distribution is Red Hat":                 {{"fact", "distribution", "=", "Red Hat"}},
		"service nginx is active":                      {{"unit", "nginx", "=", "active"}},
		"file /etc/a=b":                                {{"file", "/etc/a=b", "", ""}},
		"/etc/motd contains 'x and y'":                 {{"file", "/etc/motd", "contains", "x and y"}},
		"file /var/backup newer than 2 hours":          {{"file", "/var/backup", ">", "7200"}},
		"has Security Updates and not reboot required": {{"security updates", "", "", ""}, {"not reboot required", "", "", ""}},
		"no outdated services contains ssh":            {{"not outdated services", "", "contains", "ssh"}},
		"updates and package updates and 'updates'":    {{"updates", "", "", ""}, {"package", "updates", "", ""}, {"package", "updates", "", ""}},
		"reboot-required and no Security_Updates":      {{"reboot required", "", "", ""}, {"not security updates", "", "", ""}},
		"outdated_services contains ssh":               {{"outdated services", "", "contains", "ssh"}},
		"package reboot and 'reboot-required'":         {{"package", "reboot", "", ""}, {"package", "reboot-required", "", ""}},
		"not openssl at least 3":                       {{"not package", "openssl", ">=", "3"}},
		"nginx and unit nginx is not running":          {{"package", "nginx", "", ""}, {"unit", "nginx", "!=", "running"}},
	} {
		q, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if diff := cmp.Diff(want, q.Terms); diff != "" {
			t.Errorf("%s: %s", text, diff)
		}
	}
	for text, want := range map[string]string{
		"":                              "must start with a package name",
		"openssl olde than 3":           "expected older than",
		"x older than banana":           "starts with a digit",
		"x at least v3":                 "starts with a digit",
		"x at least 1-1.el9.x86_64":     "leave out the architecture",
		"x-1-1.x86_64":                  "includes a version",
		"x-libs-3.0.7-27.el9_4":         "includes a version",
		"x_1-1_amd64.deb":               "includes a version",
		"x is 3.x":                      "leave out .x",
		"x < 1-1_amd64.deb":             "leave out the architecture",
		"updates contains CVE-2024-1":   "names an advisory",
		"updates contains curl,openssl": "is a list",
		"RHSA-2024:1 is there":          "names an advisory",
		"x is 3.*":                      "starts with a digit",
		"nginx is not running":          "starts with a digit",
		"runs kernel banana":            "starts with a digit",
		"fact memtotal_mb < banana":     "a number or a version",
		"openssl older than":            "must be followed by a value",
		"openssl older than 3 0":        "expected a single word",
		"openssl and":                   "must start with a package name",
		"file etc/motd":                 "is not an absolute path",
		"file":                          "requires a name, such as /etc/motd",
		"unit nginx is great":           "expected active, inactive",
		"unit nginx older than 3":       "expected is or is not",
		"file /etc older than tomorrow": "invalid age",
		"nginx contains 'x":             "unclosed quote",
		"--root=/tmp":                   "not a valid package name",
		"no patches":                    "expected `updates` or `package patches`",
		"not vulnerable":                "expected `security updates`",
		"needs-reboot":                  "expected `reboot required` or `package needs-reboot`",
		"updates older than 3":          "expected contains and a name",
		"reboot required contains x":    "expected `and` or the end",
		"openssl is missing now":        "expected `and` or the end",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// TestQuestionIsNotATemplate: a question is never rendered as a template.
func TestQuestionIsNotATemplate(t *testing.T) {
	q, err := Parse("/etc/motd contains '{{ lookup(\"pipe\", \"id\") }}{% x %}'")
	if err != nil {
		t.Fatal(err)
	}
	args, err := q.Args()
	if err != nil || strings.Contains(args[1:], "{") {
		t.Errorf("%s, %v", args, err)
	}
}
