package helm

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/internal/testkit/podmantest"
)

// pod has the fields of a pod that the node follows.
type pod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct {
		InitContainers, Containers        []container
		Volumes                           []volume
		RestartPolicy, ServiceAccountName string
		AutomountServiceAccountToken      *bool
		SecurityContext                   struct{ RunAsUser, RunAsGroup, FSGroup int }
	}
}

func (p pod) isServer() bool { return p.Spec.RestartPolicy == "Always" }

type container struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	StartupProbe, ReadinessProbe, LivenessProbe handler
	Lifecycle                                   struct{ PreStop handler }
}

type handler struct {
	Exec      struct{ Command []string }
	HTTPGet   struct{ Scheme, Port, Path string }
	TCPSocket struct{ Port string }
}

type volume struct {
	Name                  string
	PersistentVolumeClaim *struct{ ClaimName string }
	ConfigMap, Secret     *projection
}

type projection struct {
	Name, SecretName string
	DefaultMode      fs.FileMode
	Items            []struct{ Key, Path string }
}

// address returns the address of a server's pod. All pods share the network of the machine.
func (n *node) address(name string) string {
	ordinal, _ := strconv.Atoi(strings.TrimPrefix(name, "volant-")) // the hook does not listen
	return fmt.Sprint(n.network, ordinal+1)
}

// runArguments returns the arguments of podman for a container.
func (n *node) runArguments(p pod, c container) []string {
	user := p.Spec.SecurityContext
	args := podmantest.Confined("--rm", "--no-healthcheck", "--http-proxy=false", "--network=host", "--image-volume=ignore",
		"--name", c.Name+"-"+p.Metadata.UID, "--hostname", p.Metadata.Name,
		"--user", fmt.Sprintf("%d:%d", user.RunAsUser, user.RunAsGroup), "--group-add", strconv.Itoa(user.FSGroup))

	fields := map[string]string{"metadata.name": p.Metadata.Name, "status.podIP": n.address(p.Metadata.Name)}
	for _, variable := range c.Env {
		args = append(args, "--env", variable.Name+"="+variable.Value+fields[variable.ValueFrom.FieldRef.FieldPath])
	}
	for _, mount := range c.VolumeMounts {
		option := n.volumeDir(p, mount.Name) + ":" + mount.MountPath
		if mount.ReadOnly {
			option += ":ro"
		}
		args = append(args, "--volume", option)
	}
	if mounted := p.Spec.AutomountServiceAccountToken; mounted == nil || *mounted {
		args = append(args, n.accountArguments(p)...)
	}

	if c.Command != nil {
		args = append(args, "--entrypoint", c.Command[0], c.Image)
		return slices.Concat(args, c.Command[1:], c.Args)
	}
	return slices.Concat(args, []string{c.Image}, c.Args)
}

// accountArguments give a container the access of its service account to the API server.
func (n *node) accountArguments(p pod) []string {
	dir := n.directory(p.Metadata.UID + "-account")
	write(n.t, dir, "token", n.kubectl("create", "token", p.Spec.ServiceAccountName))
	write(n.t, dir, "ca.crt", read(n.t, n.Certificate))
	api, err := url.Parse(n.URL)
	check(n.t, err)
	return []string{
		"--volume", dir + ":/var/run/secrets/kubernetes.io/serviceaccount:ro",
		"--env", "KUBERNETES_SERVICE_HOST=" + api.Hostname(), "--env", "KUBERNETES_SERVICE_PORT=" + api.Port(),
	}
}

// directory creates a directory of the node, unless it exists.
func (n *node) directory(name string) string {
	dir := filepath.Join(n.dir, name)
	check(n.t, os.MkdirAll(dir, 0o755))
	return dir
}

// volumeDir returns the directory of a volume. That of a claim outlives the pod.
func (n *node) volumeDir(p pod, name string) string {
	for _, v := range p.Spec.Volumes {
		if v.Name == name && v.PersistentVolumeClaim != nil {
			return n.directory(v.PersistentVolumeClaim.ClaimName)
		}
	}
	return n.directory(p.Metadata.UID + "-" + name)
}

// prepareVolume gives a volume the content and the permissions that a kubelet gives it.
func (n *node) prepareVolume(p pod, v volume) {
	dir := n.volumeDir(p, v.Name)
	check(n.t, os.Chown(dir, 0, p.Spec.SecurityContext.FSGroup))
	check(n.t, os.Chmod(dir, fs.ModeSetgid|0o775))

	files := map[string]string{}
	switch {
	case v.ConfigMap != nil:
		var object struct{ Data map[string]string }
		n.core(http.MethodGet, "configmaps/"+v.ConfigMap.Name, "", &object)
		for key, text := range object.Data { // or the second server would find its ports in use
			files[key] = strings.ReplaceAll(text, "listen: 0.0.0.0:", "listen: "+n.address(p.Metadata.Name)+":")
		}
		n.project(dir, v.ConfigMap, files)
	case v.Secret != nil:
		var object struct{ Data map[string][]byte }
		n.core(http.MethodGet, "secrets/"+v.Secret.SecretName, "", &object)
		for key, text := range object.Data {
			files[key] = string(text)
		}
		n.project(dir, v.Secret, files)
	}
}

// project writes files behind the links by which the server recognizes a mounted Secret.
func (n *node) project(dir string, source *projection, files map[string]string) {
	if source.Items != nil {
		selected := map[string]string{}
		for _, item := range source.Items {
			selected[item.Path] = files[item.Key]
		}
		files = selected
	}

	const version = "..1"
	check(n.t, os.Mkdir(filepath.Join(dir, version), 0o755))
	check(n.t, os.Symlink(version, filepath.Join(dir, "..data")))
	for name, text := range files {
		check(n.t, os.WriteFile(filepath.Join(dir, version, name), []byte(text), source.DefaultMode))
		check(n.t, os.Symlink("..data/"+name, filepath.Join(dir, name)))
	}
}
