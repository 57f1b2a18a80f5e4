package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"volant/hostagent/undo/resource"
)

// sysctlKind is the live value of a kernel parameter. One that cannot be read, such as a trigger, is absent.
type sysctlKind struct{ byCounterAction }

var swapSeparators = strings.NewReplacer(".", "/", "/", ".")

// sysctlPath follows sysctl.d(5): if the first separator is a dot, dots and slashes are interchanged.
func sysctlPath(name string) string {
	if i := strings.IndexAny(name, "./"); i >= 0 && name[i] == '.' {
		name = swapSeparators.Replace(name)
	}
	return "/proc/sys" + filepath.Clean("/"+name)
}

func singleSpaced(s string) string { return strings.Join(strings.Fields(s), " ") }

func (sysctlKind) Read(_ context.Context, name string, _ io.Writer) (resource.State, error) {
	text, err := os.ReadFile(sysctlPath(name))
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EIO) {
		return resource.State{}, nil
	}
	if err != nil {
		return resource.State{}, err
	}
	summary := fmt.Sprintf("%.200q", singleSpaced(string(text)))
	if strings.HasSuffix(name, "_key") || strings.HasSuffix(name, "_secret") {
		summary = "a secret value"
	}
	return resource.State{Data: text, Summary: summary}, nil
}

const acceptRedirects = "net.ipv4.conf.all.accept_redirects"

// resetsRedirects reports whether the kernel sets acceptRedirects along with the parameter at path.
func resetsRedirects(path string) bool {
	return path == "/proc/sys/net/ipv4/ip_forward" || path == "/proc/sys/net/ipv4/conf/all/forwarding"
}

func (k sysctlKind) Restore(ctx context.Context, r resource.Restoration) error {
	if !r.To.Exists() || !r.From.Exists() {
		return notReversed("the parameter cannot be created or unset")
	}
	if r.Check {
		return nil
	}
	if !resetsRedirects(sysctlPath(r.Name)) {
		return writeSysctl(r.Name, r.To.Data)
	}

	redirects, err := k.Read(ctx, acceptRedirects, nil)
	if err != nil {
		return err
	}
	if err := writeSysctl(r.Name, r.To.Data); err != nil {
		return err
	}
	return writeSysctl(acceptRedirects, redirects.Data)
}

func writeSysctl(name string, data []byte) error {
	f, err := os.OpenFile(sysctlPath(name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Close()); errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EPERM) {
		return notReversed("the kernel refuses the earlier value; it returns with the next boot")
	}
	return err
}

// hostnameKind is the kernel's host name. The static one is a file.
type hostnameKind struct{ byCounterAction }

func (hostnameKind) Read(context.Context, string, io.Writer) (resource.State, error) {
	name, err := os.Hostname()
	return resource.State{Data: []byte(name), Summary: name}, err
}

func (hostnameKind) Restore(_ context.Context, r resource.Restoration) error {
	if r.Check {
		return nil
	}
	return os.NewSyscallError("sethostname", setHostname(r.To.Data))
}
