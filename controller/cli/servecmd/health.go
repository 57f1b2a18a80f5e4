//go:build linux && !portable

package servecmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/internal/atomicfile"
	"volant/internal/filelock"
)

const (
	healthTimeout   = 10 * time.Second
	maxHealthAnswer = 1024
)

// writeAddress tells checkHealth where the server listens, which server.yml does not if an option overrides it.
// The address is valid until the returned file is closed: after a crash, another server may take the port.
func writeAddress(dir string, set *settings.Settings, at net.Addr) (*os.File, error) {
	address := url.URL{Scheme: "http", Host: at.String()}
	if set.TLS.Certificate != "" {
		address.Scheme = "https"
	}
	path := filepath.Join(dir, datadir.Address)
	if err := atomicfile.Write(path, []byte(address.String()), atomicfile.Options{Mode: 0o600, Anew: true}); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := filelock.Hold(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// readAddress returns the address of the running server, or fs.ErrNotExist if there is none.
func readAddress(dir string) ([]byte, error) {
	f, err := os.Open(filepath.Join(dir, datadir.Address))
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // only read
	if !filelock.Held(f) {
		return nil, fs.ErrNotExist
	}
	return io.ReadAll(f)
}

// checkHealth requests /healthz from the server of the data directory.
func checkHealth(ctx context.Context, j *cli.Session, dir string, _ *serveOptions) error {
	address, err := readAddress(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("no server is running in %s", dir)
	}
	if err != nil {
		return fmt.Errorf("reading the address of the server: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, string(address)+"/healthz", nil)
	if err != nil {
		return fmt.Errorf("reading the address of the server: %w", err)
	}
	// The certificate is for the public name, not for the local address, and the request has no credentials.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true} //nolint:gosec // see above
	client := &http.Client{
		Transport: transport, Timeout: healthTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("the server does not respond: %w", err)
	}
	defer response.Body.Close() //nolint:errcheck // only read

	body, _ := io.ReadAll(io.LimitReader(response.Body, maxHealthAnswer)) // the status is enough
	answer := record.Cell(strings.TrimSpace(string(body)))
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the server is unhealthy (status %d): %s", response.StatusCode, answer)
	}
	_, err = fmt.Fprintln(j.Stdout, cmp.Or(answer, "ok"))
	return err
}
