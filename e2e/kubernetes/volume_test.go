//go:build linux

package kubernetes

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// file is a file in a ConfigMap, Secret, downward API or projected volume.
type file struct {
	text        string
	mode, owner uint32
}

// createVolumes returns the directory of each volume by name.
func (p *pod) createVolumes() (dirs map[string]string, err error) {
	dirs, p.written = map[string]string{}, map[string]map[string]file{}
	for _, v := range p.Spec.Volumes {
		dir := p.path("volumes", v.Name)
		switch {
		case v.PersistentVolumeClaim != nil:
			dir, err = p.attachClaim(v.PersistentVolumeClaim.ClaimName)
		case v.EmptyDir != nil:
			err = cmp.Or(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o777), p.applyFSGroup(dir, 0o660))
		default:
			err = cmp.Or(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o777|fs.ModeSticky))
		}
		if err != nil {
			return nil, fmt.Errorf("volume %s: %w", v.Name, err)
		}
		dirs[v.Name] = dir
	}
	return dirs, p.updateVolumes()
}

// attachClaim returns the directory of a claim's volume. A new one looks like an empty disk.
func (p *pod) attachClaim(name string) (string, error) {
	var claim, persistent struct {
		Spec struct {
			VolumeName string
			Local      struct{ Path string }
		}
	}
	if err := p.region.api.call(http.MethodGet, p.region.path("persistentvolumeclaims", name), nil, &claim); err != nil {
		return "", err
	}
	if err := p.region.api.call(http.MethodGet, "/api/v1/persistentvolumes/"+claim.Spec.VolumeName, nil, &persistent); err != nil {
		return "", err
	}
	dir, security := persistent.Spec.Local.Path, p.Spec.SecurityContext
	var root syscall.Stat_t
	if err := cmp.Or(os.MkdirAll(filepath.Join(dir, "lost+found"), 0o755), syscall.Stat(dir, &root)); err != nil {
		return "", err
	}
	if security.FSGroupChangePolicy == "OnRootMismatch" && root.Gid == security.FSGroup && root.Mode&0o2770 == 0o2770 {
		return dir, nil
	}
	return dir, p.applyFSGroup(dir, 0o660)
}

// applyFSGroup gives everything in dir to the pod's fsGroup, and adds the permissions.
func (p *pod) applyFSGroup(dir string, permissions fs.FileMode) error {
	group := int(p.Spec.SecurityContext.FSGroup)
	return filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || group == 0 || info.Mode()&fs.ModeSymlink != 0 {
			return err
		}
		mode := info.Mode() | permissions
		if info.IsDir() {
			mode |= fs.ModeSetgid | 0o110
		}
		return cmp.Or(os.Chown(path, -1, group), os.Chmod(path, mode))
	})
}

// updateVolumes rewrites the volumes whose API objects have changed.
func (p *pod) updateVolumes() error {
	for _, v := range p.Spec.Volumes {
		if v.EmptyDir != nil || v.PersistentVolumeClaim != nil {
			continue
		}
		files, sources, mode := map[string]file{}, []fileSources{v.fileSources}, uint32(0)
		if v.Projected != nil {
			sources, mode = v.Projected.Sources, v.Projected.DefaultMode
		}
		for _, source := range sources {
			if err := p.addFiles(files, source, mode); err != nil {
				return fmt.Errorf("volume %s: %w", v.Name, err)
			}
		}
		if !maps.Equal(files, p.written[v.Name]) {
			if err := p.writeVolume(p.path("volumes", v.Name), files); err != nil {
				return err
			}
			p.written[v.Name] = files
		}
	}
	return nil
}

func (p *pod) addFiles(files map[string]file, s fileSources, mode uint32) (err error) {
	var data map[string]string
	switch {
	case s.ServiceAccountToken != nil:
		err = p.requestToken()
		files[s.ServiceAccountToken.Path] = file{p.token, 0o600, p.Spec.SecurityContext.RunAsUser}
		return err
	case s.ConfigMap != nil:
		data, err = dataOf(p.region.configMaps(), s.ConfigMap.Name)
	case s.Secret != nil:
		data, err = dataOf(p.region.secrets(), cmp.Or(s.Secret.SecretName, s.Secret.Name))
	case s.DownwardAPI == nil:
		err = errors.New("unsupported volume type")
	}
	if err != nil {
		return err
	}
	source := cmp.Or(s.ConfigMap, s.Secret, s.DownwardAPI)
	mode = cmp.Or(source.DefaultMode, mode)
	if source.Items == nil {
		for key, text := range data {
			files[key] = file{text: text, mode: mode}
		}
	}
	for _, item := range source.Items {
		text, found := data[item.Key]
		if s.DownwardAPI != nil {
			if text, err = p.field(item.FieldRef); err != nil {
				return err
			}
		} else if !found {
			return fmt.Errorf("key %q does not exist", item.Key)
		}
		files[item.Path] = file{text: text, mode: cmp.Or(item.Mode, mode)}
	}
	return nil
}

func dataOf[T string | []byte](objects []dataObject[T], name string) (map[string]string, error) {
	for _, o := range objects {
		if o.Metadata.Name == name {
			data := map[string]string{}
			for key, value := range o.Data {
				data[key] = string(value)
			}
			return data, nil
		}
	}
	return nil, fmt.Errorf("object %q does not exist", name)
}

// requestToken gets a token that is bound to the pod, unless the pod already has one.
func (p *pod) requestToken() error {
	if p.token != "" {
		return nil
	}
	var reply struct{ Status struct{ Token string } }
	ref := object{"apiVersion": "v1", "kind": "Pod", "name": p.Metadata.Name, "uid": p.Metadata.UID}
	err := p.region.api.call(http.MethodPost, p.region.path("serviceaccounts", p.Spec.ServiceAccountName)+"/token",
		object{"spec": object{"boundObjectRef": ref}}, &reply)
	p.token = reply.Status.Token
	return err
}

// writeVolume uses the kubelet's layout. Each name is a link into ..data, which is itself a
// link to the directory of the current version, and is replaced atomically.
func (p *pod) writeVolume(dir string, files map[string]file) error {
	version, current := time.Now().Format("..2006_01_02_15_04_05.000000000"), filepath.Join(dir, "..data")
	for name, f := range files {
		path := filepath.Join(dir, version, name)
		if err := cmp.Or(writeFile(path, f.text), os.Chown(path, int(f.owner), 0), os.Chmod(path, fs.FileMode(f.mode))); err != nil {
			return err
		}
		top, _, _ := strings.Cut(name, "/")
		if err := os.Symlink("..data/"+top, filepath.Join(dir, top)); err != nil && !os.IsExist(err) {
			return err
		}
	}
	if previous, err := os.Readlink(current); err == nil {
		defer os.RemoveAll(filepath.Join(dir, previous))
	}
	return cmp.Or(p.applyFSGroup(dir, 0o440), os.Symlink(version, current+"_tmp"), os.Rename(current+"_tmp", current))
}
