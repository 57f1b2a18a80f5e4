package modules

import (
	"context"
	"encoding/base64"
	"io"
	"os"
	"syscall"
	"unicode/utf8"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type slurpArgs struct {
	Src   string `arg:"src,required,type=path,alias=path"`
	Armor *bool  `arg:"armor,default=yes"`
}

// maxSlurp bounds what is read into a result; larger files are left to the
// Python module and the bounds of its output.
const maxSlurp = 48 << 20

func slurp(_ context.Context, c *native.Call, a *slurpArgs) (native.Result, error) {
	if err := c.OnlyPlain(a.Src); err != nil {
		return nil, err
	}
	b, err := readAll(c.AbsPath(a.Src))
	if h, ok := err.(*native.HandBackError); ok { //nolint:errorlint // made right here
		return nil, h
	}
	if err != nil {
		e := native.AsOSError(err, a.Src, false)
		msg := "Unable to slurp file: {source}" // as the module has it
		switch e.Errno {
		case syscall.ENOENT:
			msg = "File not found: " + a.Src
		case syscall.EACCES:
			msg = "File is not readable: " + a.Src
		case syscall.EISDIR:
			msg = "Source is a directory and must be a file: " + a.Src
		}
		return nil, native.FailBecause(e, msg)
	}
	if a.Armor != nil && !*a.Armor {
		if !utf8.Valid(b) {
			return nil, native.HandBack("the file is not UTF-8")
		}
		return value.DictOf("content", string(b), "source", a.Src, "encoding", "utf-8"), nil
	}
	return value.DictOf("content", base64.StdEncoding.EncodeToString(b), "source", a.Src, "encoding", "base64"), nil
}

func readAll(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if st.IsDir() {
		return nil, syscall.EISDIR
	}
	b, err := io.ReadAll(io.LimitReader(f, maxSlurp+1))
	if err == nil && len(b) > maxSlurp {
		return nil, native.HandBack("the file is larger than %d bytes", maxSlurp)
	}
	return b, err
}
