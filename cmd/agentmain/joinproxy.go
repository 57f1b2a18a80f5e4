package agentmain

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"os"
	"strings"

	"volant/hostagent/callhome"
)

// passedProxies has the proxy variables of the shell that runs the enrollment command, which
// sudo drops: lines of NAME=VALUE, in base64.
const passedProxies = "VOLANT_PROXY_VARIABLES"

// takeProxy returns the proxy for a server's address, or "". It removes the proxy's credentials
// from the environment of this process, which becomes that of the agent and its tasks.
func takeProxy(address string) string {
	text, _ := base64.StdEncoding.DecodeString(os.Getenv(passedProxies)) // the enrollment command has encoded it
	_ = os.Unsetenv(passedProxies)
	passed := map[string]string{}
	for line := range strings.SplitSeq(string(text), "\n") {
		name, value, _ := strings.Cut(line, "=")
		passed[name] = value
	}
	proxy, err := callhome.ProxyFor(address, func(name string) string { return cmp.Or(passed[name], os.Getenv(name)) })
	if err != nil {
		fmt.Fprintf(os.Stderr, "Warning: connecting without the proxy, because %v.\n", err)
	}
	if proxy == "" {
		return ""
	}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if strings.HasSuffix(strings.ToLower(name), "_proxy") && strings.Contains(value, "@") {
			_ = os.Unsetenv(name)
		}
	}
	return proxy
}
