package relay

import (
	"crypto/sha256"
	"crypto/x509"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"strconv"
	"strings"

	"volant/bootstrap"
	"volant/internal/shellscript"
	"volant/wire/outbound"
	"volant/wire/session"
)

//go:embed install.sh
var installScript string

// Web serves the agent to new hosts, on the TCP port of the relay.
type Web struct {
	Hosts    *Hosts
	Agents   bootstrap.Binaries
	Address  string            // of the relay, as hosts reach it: host:port
	Identity *session.Identity // of the relay
	Access   *Access
	Log      *slog.Logger
}

// pins returns the relay's keys in the format that curl uses for pinning.
func pins(id *session.Identity) (string, error) {
	keys, err := id.WebKeys()
	if err != nil {
		return "", err
	}
	var list []string
	for _, key := range keys {
		der, err := x509.MarshalPKIXPublicKey(key)
		if err != nil {
			return "", err
		}
		sum := sha256.Sum256(der)
		list = append(list, "sha256//"+base64.StdEncoding.EncodeToString(sum[:]))
	}
	return strings.Join(list, ";"), nil
}

// explainRefusal follows a curl that has failed, and keeps its exit status. 22 is that of an HTTP
// error, whose body curl does not show.
const explainRefusal = `{ r=$?; [ $r != 22 ] || echo 'Status 403 means that the token is used up, expired or revoked.' >&2; exit $r; }`

// Command returns the shell line that installs the agent on a host with a token. The token is not a program
// argument, so other users on the host cannot see it. The pinned key authenticates the server, and the line
// fails without a response. sudo drops the proxy variables, and logs those that it is told to keep, so they
// are passed with the script. Root does not use sudo, which may be absent or require a terminal.
func Command(address string, id *session.Identity, token string) (string, error) {
	p, err := pins(id)
	download := `s=$(printf 'url="https://` + address + `/enrol/` + token + `"' | curl -fsSk --pinnedpubkey '` + p + `' -K - || ` + explainRefusal + `)`
	return strings.Join([]string{
		download,
		`s="proxies='$(env | grep -i _proxy= | base64 || :)';$s"`,
		`sudo=$([ "$(id -u)" = 0 ] || echo sudo)`,
		`printf %s "$s" | $sudo sh`,
	}, " && "), err
}

// Handler answers GET /enrol/TOKEN and /enrol/TOKEN/ARCH.
func (w *Web) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /enrol/{token}", func(out http.ResponseWriter, r *http.Request) {
		text, err := w.script(r)
		switch {
		case errors.Is(err, errToken):
			http.Error(out, err.Error(), http.StatusForbidden)
		case err != nil:
			w.Log.Error("Generating the installation script failed", "error", err)
			http.Error(out, "Internal server error. See the server log for details.", http.StatusInternalServerError)
		default:
			out.Header().Set("Content-Type", "text/x-shellscript; charset=utf-8")
			_, _ = out.Write([]byte(text)) // the host has gone
		}
	})
	mux.HandleFunc("GET /enrol/{token}/{arch}", func(out http.ResponseWriter, r *http.Request) {
		if ok, err := w.Hosts.ValidLink(r.Context(), r.PathValue("token")); err != nil || !ok {
			http.Error(out, errToken.Error(), http.StatusForbidden)
			return
		}
		bin, err := w.Agents.Open(r.PathValue("arch"))
		if errors.Is(err, fs.ErrNotExist) {
			http.NotFound(out, r)
			return
		}
		if err != nil {
			w.Log.Error("Reading the agent binary failed", "arch", r.PathValue("arch"), "error", err)
			http.Error(out, "Internal server error. See the server log for details.", http.StatusInternalServerError)
			return
		}
		out.Header().Set("Content-Type", "application/gzip")
		out.Header().Set("Content-Length", strconv.Itoa(len(bin.Gzip)))
		_, _ = out.Write(bin.Gzip) // as above
	})
	return mux
}

var errToken = errors.New("this token is used up, expired or revoked; create another one with volant agent enroll")

// Join is what `volant-agent join` reads.
type Join struct {
	Addresses   []string     `json:"addresses"`
	Relay       []byte       `json:"relay"`
	Controllers []Controller `json:"controllers,omitempty"`
	Token       string       `json:"token"`
	Restricted  bool         `json:"restricted,omitempty"` // see outbound.KeyList
}

// Controller is a key that the agent is to serve.
type Controller = outbound.Controller

func (w *Web) script(r *http.Request) (string, error) {
	token := r.PathValue("token")
	if ok, err := w.Hosts.ValidLink(r.Context(), token); err != nil || !ok {
		return "", errors.Join(err, errToken)
	}
	project, err := w.Hosts.DB.EnrollmentProject(r.Context(), digest(token))
	if err != nil {
		return "", err
	}
	keys, err := w.Access.Keys()
	if err != nil {
		return "", err
	}
	list := keys.list(w.Access.Settings.Current(), project)
	text, err := json.Marshal(Join{Addresses: []string{w.Address}, Relay: w.Identity.Public(), Token: token, Controllers: list.Controllers, Restricted: list.Restricted})
	if err != nil {
		return "", err
	}
	p, err := pins(w.Identity)
	quoted := strings.ReplaceAll(string(text), "'", `\u0027`) // it appears inside shell quotes
	return strings.NewReplacer("PIN", p, "ADDRESS", w.Address, "TOKEN", token, "JOIN", quoted).Replace(shellscript.Line(installScript)) + "\n", err
}
