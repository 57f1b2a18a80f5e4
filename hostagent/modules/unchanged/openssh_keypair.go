package unchanged

import (
	"context"
	"strconv"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type keypairArgs struct {
	State      string  `arg:"state,choices=present|absent,default=present"`
	Size       *int64  `arg:"size"`
	Type       string  `arg:"type,choices=rsa|ecdsa|ed25519,default=rsa"`
	Force      bool    `arg:"force,default=no"`
	Path       string  `arg:"path,required,type=path"`
	Comment    *string `arg:"comment"`
	Regenerate string  `arg:"regenerate,choices=never|fail|partial_idempotence|full_idempotence|always,default=partial_idempotence"`
	Passphrase *string `arg:"passphrase,nolog"`
	Format     string  `arg:"private_key_format,choices=auto,default=auto"`
	Backend    string  `arg:"backend,choices=auto|opensshbin,default=auto"`
	native.FileCommon
}

// bits returns the size that the key should have.
func (a *keypairArgs) bits() int64 {
	switch {
	case a.Type != "ed25519" && a.Size != nil:
		return *a.Size
	case a.Type == "rsa":
		return 4096
	}
	return 256
}

// opensshKeypair confirms that a private key has its type and size, and that the public key belongs
// to it.
func opensshKeypair(ctx context.Context, c *native.Call, a *keypairArgs) (native.Result, error) {
	switch {
	case a.State == "absent", a.Force, a.Regenerate == "always":
		return nil, errChange
	case a.Passphrase != nil:
		return nil, native.HandBack("passphrase is set")
	case a.Type == "rsa" && a.bits() < 1024:
		return nil, native.HandBack("the size is too small")
	}
	text, err := readASCII(c, a.Path+".pub")
	if err != nil {
		return nil, err
	}
	algorithm, data, comment := splitPublicKey(strings.Trim(text, " \n"))
	if data == "" || (a.Comment != nil && *a.Comment != comment) {
		return nil, errChange
	}

	fingerprint, err := checkPrivateKey(ctx, c, a, algorithm, data)
	if err != nil {
		return nil, err
	}
	wanted := c.CommonArgs(&a.FileCommon, a.Path, false)
	for _, path := range []string{a.Path, a.Path + ".pub"} {
		wanted.Path = path
		if err := hasAttributes(ctx, c, &a.FileCommon, wanted); err != nil {
			return nil, err
		}
	}

	res := value.DictOf("size", a.bits(), "type", a.Type, "filename", a.Path, "fingerprint", fingerprint,
		"public_key", algorithm+" "+data, "comment", comment, "changed", false)
	if c.Diff {
		state := value.DictOf("size", a.bits(), "type", a.Type, "fingerprint", fingerprint, "format", "", "comment", comment, "public_key", data)
		res.Set("diff", value.DictOf("before", state, "after", state.Clone()))
	}
	return res, nil
}

func splitPublicKey(line string) (algorithm, data, comment string) {
	algorithm, rest, _ := strings.Cut(line, " ")
	data, comment, _ = strings.Cut(rest, " ")
	return algorithm, data, comment
}

// checkPrivateKey has ssh-keygen compare the private key with the arguments and the public key.
func checkPrivateKey(ctx context.Context, c *native.Call, a *keypairArgs, algorithm, data string) (fingerprint string, err error) {
	if err := c.OnlyPlain(a.Path); err != nil {
		return "", err
	}
	if !native.IsFile(c.AbsPath(a.Path)) {
		return "", errChange
	}
	keygen, err := systemProgram(c, "ssh-keygen")
	if err != nil {
		return "", err
	}

	summary, err := output(ctx, c, []string{keygen, "-l", "-f", a.Path})
	if err != nil {
		return "", err
	}
	words := strings.Fields(summary) // size, fingerprint, comment and (TYPE)
	if len(words) < 3 || words[0] != strconv.FormatInt(a.bits(), 10) || words[len(words)-1] != "("+strings.ToUpper(a.Type)+")" {
		return "", errChange
	}

	derived, err := query(ctx, c, []string{keygen, "-P", "", "-y", "-f", a.Path})
	if err != nil {
		return "", err
	}
	if derived.RC != 0 || len(derived.Stderr) > 0 {
		return "", native.HandBack("ssh-keygen cannot read the private key")
	}
	if ownAlgorithm, ownData, _ := splitPublicKey(strings.Trim(string(derived.Stdout), "\n")); ownAlgorithm != algorithm || ownData != data {
		return "", errChange
	}
	return words[1], nil
}
