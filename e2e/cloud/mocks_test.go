package cloud

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// This file has the routes of each cloud. The instances come from the files in testdata/instances.

// instances returns the descriptions of the instances from first to before end, in which words
// such as NAME have been replaced.
func instances(file string, first, end int) []string {
	data, err := os.ReadFile(filepath.Join("testdata", "instances", file))
	if err != nil {
		panic(err)
	}
	var out []string
	for i := first; i < end; i++ {
		out = append(out, strings.NewReplacer(
			"NUMBER", strconv.Itoa(i+1),
			"NAME", fmt.Sprint("node", i+1),
			"ADDRESS", fmt.Sprintf("127.18.%d.%d", i/250, i%250+1),
			"ROLE", []string{"web-server", "db"}[i%2],
			// Whoever may label an instance must not be able to run a template on the controller.
			"NOTE", "{{ 6 * 7 }} é",
		).Replace(string(data)))
	}
	return out
}

// list returns all instances, separated by commas, and counts the listing.
func (a *api) list(file string) string {
	a.listings.Add(1)
	return strings.Join(instances(file, 0, a.size()), ",")
}

func reply(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}

// guarded returns a function that adds a route. Requests without the secret get the refusal.
func guarded(mux *http.ServeMux, status int, refusal string) func(string, func(*http.Request) string) {
	return func(pattern string, body func(*http.Request) string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if !strings.Contains(r.Header.Get("Authorization"), goodSecret) {
				reply(w, status, refusal)
				return
			}
			reply(w, http.StatusOK, body(r))
		})
	}
}

func fixed(body string) func(*http.Request) string {
	return func(*http.Request) string { return body }
}

// awsRoutes checks the ID of the access key, not the signature.
func awsRoutes(a *api, mux *http.ServeMux) {
	const refusal = `<Response><Errors><Error><Code>AuthFailure</Code><Message>Unknown key</Message></Error></Errors></Response>`
	guarded(mux, http.StatusUnauthorized, refusal)("POST /{$}", func(r *http.Request) string {
		if r.FormValue("Action") == "DescribeRegions" {
			return `<R><regionInfo><item><regionName>eu-west-1</regionName></item></regionInfo></R>`
		}
		return "<R><reservationSet>" + a.list("aws.xml") + "</reservationSet></R>"
	})
}

func azureRoutes(a *api, mux *http.ServeMux) {
	mux.HandleFunc("GET /tenant/v2.0/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, http.StatusOK, strings.ReplaceAll(`{"authorization_endpoint": "URL/authorize", "token_endpoint": "URL/token",
			"issuer": "URL/v2.0"}`, "URL", "https://login.microsoftonline.com/tenant"))
	})
	mux.HandleFunc("GET /common/discovery/instance", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, http.StatusOK, `{"metadata": []}`)
	})
	mux.HandleFunc("POST /tenant/token", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("client_secret") != goodSecret {
			reply(w, http.StatusUnauthorized, `{"error": "invalid_client", "error_description": "Unknown secret"}`)
			return
		}
		reply(w, http.StatusOK, `{"token_type": "Bearer", "expires_in": 3600, "access_token": "`+goodSecret+`"}`)
	})

	const group = "GET /subscriptions/sub/resourceGroups/shop/providers/"
	route := guarded(mux, http.StatusUnauthorized, `{"error": {"code": "InvalidAuthenticationToken"}}`)
	route("GET /subscriptions/sub/providers/Microsoft.Compute/virtualMachines", func(*http.Request) string {
		return `{"value": [` + a.list("azure.json") + `]}`
	})
	route(group+"Microsoft.Compute/virtualMachines/{name}/instanceView",
		fixed(`{"osName": "debian", "osVersion": "12", "statuses": [{"code": "PowerState/running"}]}`))
	route(group+"Microsoft.Network/networkInterfaces/{number}", func(r *http.Request) string {
		n, _ := strconv.Atoi(r.PathValue("number"))
		return instances("azure-interface.json", n-1, n)[0]
	})
	route("POST /batch", func(r *http.Request) string {
		var batch struct{ Requests []struct{ Name, URL string } }
		if err := json.NewDecoder(r.Body).Decode(&batch); err != nil {
			panic(err)
		}
		var responses []string
		for _, part := range batch.Requests {
			request, response := httptest.NewRequest(http.MethodGet, part.URL, nil), httptest.NewRecorder()
			request.Header = r.Header
			mux.ServeHTTP(response, request)
			responses = append(responses,
				fmt.Sprintf(`{"name": %q, "httpStatusCode": %d, "content": %s}`, part.Name, response.Code, response.Body))
		}
		return `{"responses": [` + strings.Join(responses, ",") + `]}`
	})
}

func gcpRoutes(a *api, mux *http.ServeMux) {
	route := guarded(mux, http.StatusForbidden, `{"error": {"errors": [{"reason": "forbidden", "message": "Unknown token"}]}}`)
	route("GET /compute/v1/projects/shop/aggregated/instances", func(*http.Request) string {
		return `{"items": {"zones/europe-west1-b": {"instances": [` + a.list("gcp.json") + `]}}}`
	})
}

func hetznerRoutes(a *api, mux *http.ServeMux) {
	route := guarded(mux, http.StatusUnauthorized, `{"error": {"code": "unauthorized", "message": "Unknown token", "details": null}}`)
	route("GET /locations", fixed(`{"locations": []}`))
	route("GET /servers", func(*http.Request) string { return `{"servers": [` + a.list("hetzner.json") + `]}` })
}

func netboxRoutes(a *api, mux *http.ServeMux) {
	page := func(results string) string { return `{"next": null, "results": [` + results + `]}` }
	route := guarded(mux, http.StatusForbidden, `{"detail": "Invalid token"}`)
	route("GET /api/status/", fixed(`{"netbox-version": "4.2.0"}`))
	route("GET /api/schema/", fixed(`{"info": {"version": "4.2.0"}, "paths": {"/api/dcim/devices/": {"get": {"parameters": []}},
		"/api/virtualization/virtual-machines/": {"get": {"parameters": []}}}}`))
	route("GET /api/dcim/devices/", func(*http.Request) string { return page(a.list("netbox.json")) })
	route("GET /api/dcim/sites/", fixed(page(`{"id": 1, "slug": "paris", "region": null, "group": null, "facility": "",
		"prefix_count": 0, "time_zone": "Asia/Tokyo"}`)))
	route("GET /api/dcim/device-roles/", fixed(page(`{"id": 1, "slug": "server"}`)))
	route("GET /api/", fixed(page("")))
}

func proxmoxRoutes(a *api, mux *http.ServeMux) {
	route := guarded(mux, http.StatusUnauthorized, `{"data": null}`)
	route("GET /api2/json/nodes", fixed(`{"data": [{"node": "pve", "type": "node", "status": "online"}]}`))
	route("GET /api2/json/nodes/pve/lxc", fixed(`{"data": []}`))
	route("GET /api2/json/nodes/pve/qemu", func(*http.Request) string { return `{"data": [` + a.list("proxmox.json") + `]}` })
	route("GET /api2/json/pools", fixed(`{"data": [{"poolid": "shop"}]}`))
	route("GET /api2/json/pools/shop", fixed(`{"data": {"members": [{"name": "node1"}]}}`))
}
