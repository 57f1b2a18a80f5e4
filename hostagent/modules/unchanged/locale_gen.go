package unchanged

import (
	"context"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type localeArgs struct {
	Names []string `arg:"name,required"`
	State string   `arg:"state,choices=absent|present,default=present"`
}

// localeGen confirms that locales exist on a host with /etc/locale.gen.
func localeGen(ctx context.Context, c *native.Call, a *localeArgs) (native.Result, error) {
	switch {
	case a.State == "absent":
		return nil, native.HandBack("state is absent")
	case c.Verbosity >= 4:
		return nil, native.HandBack("the verbosity adds details to the result")
	case !native.Exists("/etc/locale.gen"):
		return nil, native.HandBack("/etc/locale.gen is missing")
	}
	// The lists do not matter for a locale that exists, but the Python module fails if it cannot
	// read them.
	lists := []string{"/usr/share/i18n/SUPPORTED"}
	if local := "/usr/local/share/i18n/SUPPORTED"; native.Exists(local) {
		lists = append(lists, local)
	}
	for _, list := range lists {
		if _, err := readASCII(c, list); err != nil {
			return nil, err
		}
	}

	bin, err := systemProgram(c, "locale")
	if err != nil {
		return nil, err
	}
	listing, err := output(ctx, c, []string{bin, "-a"}, "LC_ALL=C", "LANGUAGE=C")
	if err != nil {
		return nil, err
	}
	normalize := func(text string) string { return strings.ReplaceAll(text, ".utf8", ".UTF-8") }
	present := strings.Fields(normalize(listing))
	for _, name := range a.Names {
		if !slices.Contains(present, normalize(name)) {
			return nil, errChange
		}
	}

	res := value.DictOf("changed", false, "name", native.StringList(a.Names), "ubuntu_mode", false, "mechanism", "glibc", "failed", false)
	if c.Diff {
		res.Set("diff", value.NewDict(0))
	}
	return res, nil
}
