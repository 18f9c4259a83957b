package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"port67/cluster"
	"port67/cmd/port67d/node"
	"port67/internal/shellquote"
	"port67/storage"
	"port67/storage/disk"
)

// process describes how this port67d was started, so that printed commands can stop it and start it again.
type process struct {
	pid     int
	args    []string // the program first
	environ []string
	dir     string // working directory
	cgroup  string // the content of /proc/self/cgroup
}

// thisProcess returns the running process.
func thisProcess() process {
	dir, _ := os.Getwd()                          // It is only needed for relative paths.
	cgroup, _ := os.ReadFile("/proc/self/cgroup") // Without /proc there is no systemd.
	return process{os.Getpid(), os.Args, os.Environ(), dir, string(cgroup)}
}

// serviceName finds the systemd service in the cgroup of a process.
var serviceName = regexp.MustCompile(`(?m)/([^/\n]+)\.service$`)

// service returns the systemd service that runs p, or "". A process that was started manually may be in the
// cgroup of another service, such as ssh.
func (p *process) service() string {
	m := serviceName.FindStringSubmatch(p.cgroup)
	if m != nil && (m[1] == "port67" || slices.Contains(p.environ, "SYSTEMD_EXEC_PID="+strconv.Itoa(p.pid))) {
		return m[1]
	}
	return ""
}

// command returns the command line of port67d with another verb, and with the settings of p.
func (p *process) command(verb string) string {
	var words []string
	for _, pair := range p.environ {
		if strings.HasPrefix(pair, variablePrefix) {
			words = append(words, pair)
		}
	}
	if len(words) > 0 {
		words = slices.Insert(words, 0, "env")
	}
	flags := slices.Clone(p.args[1:])
	if i := slices.Index(flags, "run"); i >= 0 {
		flags = slices.Delete(flags, i, i+1)
	}
	flags = slices.DeleteFunc(flags, func(f string) bool { return f == "--wait" || strings.HasPrefix(f, "--wait=") })
	words = slices.Concat(words, []string{p.args[0], verb}, flags)
	for i := range words {
		words[i] = shellquote.Quote(words[i])
	}
	return strings.Join(words, " ")
}

// hasRelativePath reports whether the program or the node file of p is relative to the working directory.
// All other paths of a node are absolute.
func (p *process) hasRelativePath() bool {
	for i, arg := range p.args {
		file, isNode := strings.CutPrefix(arg, "--node=")
		isPath := isNode || i == 0 && strings.Contains(arg, "/") || i > 0 && p.args[i-1] == "--node"
		if isPath && !filepath.IsAbs(file) {
			return true
		}
	}
	return false
}

// localData describes the local data of a node that has no quorum.
type localData struct {
	cluster     string // ID
	term, index uint64 // of the last entry in its log
	trouble     string // why the node serves no clients; empty if its data is intact
}

// wayBack returns the commands that create a new cluster from the data folder of n.
func wayBack(n *node.Node) []string {
	v := localData{cluster: n.Cluster().ClusterID(), trouble: n.Trouble()}
	v.term, v.index = n.Cluster().LogEnd()
	return rebuildCommands(new(n.Settings()), new(thisProcess()), v)
}

// rebuildCommands returns shell commands that restore from the data folder. They use the folder because a
// node without a quorum does not apply the end of its log, and applies none of it after a restart. The
// commands delete nothing. If they are run twice, mkdir and init fail, and the new cluster is not affected.
func rebuildCommands(s *node.Settings, p *process, v localData) []string {
	lines := []string{fmt.Sprintf("# The log of %s ends in term %d with entry %d.", s.Name, v.term, v.index)}
	switch {
	case v.trouble != "":
		lines[0] = "# The data of " + s.Name + " may be incomplete. Prefer another node, or a newer backup."
	case v.index == 0:
		return nil // The node has just joined, so it has nothing to restore.
	}
	if s.Witness {
		lines = append(lines, "# "+s.Name+" is a witness, which serves no clients. If clients can reach this",
			"# machine, first set witness: off in its node file. Otherwise copy its data folder to a machine that",
			"# they reach, and continue there with \"Everything is down\" in docs/operations/emergency.md.")
	}
	if p.pid == 1 { // A container ends with this process, and its image has no shell.
		return append(lines, "# "+s.Name+" runs in a container: see docs/operations/backup.md, Containers.")
	}
	stop := fmt.Sprintf("kill %d; while kill -0 %[1]d 2>/dev/null; do sleep 1; done", p.pid)
	start := p.command("run")
	if service := p.service(); service != "" {
		stop, start = "systemctl stop "+shellquote.Quote(service), "systemctl start "+shellquote.Quote(service)
	}
	if p.hasRelativePath() {
		lines = append(lines, "cd "+shellquote.Quote(p.dir))
	}
	data := filepath.Clean(s.Data)
	id, _, _ := strings.Cut(v.cluster, "-")
	old := shellquote.Quote(data + "-old-" + id)
	return append(lines,
		stop,
		"mkdir -m 700 "+old+" && mv "+shellquote.Quote(data)+"/* "+old+"/",
		p.command("init")+" --restore "+old,
		"# After the start, check and release the withheld credentials and labels:",
		"# dhcpctl"+socketFlag(*s)+" cluster recovery confirm --credentials --labels",
		start)
}

// readFolder returns the state in the data folder dir of a stopped node, and a description of its origin. It
// warns if a part of the log cannot be read.
func readFolder(s *node.Settings, dir string, warnings io.Writer) (*storage.State, string, error) {
	source, err := os.Stat(dir)
	if err != nil {
		return nil, "", err
	}
	if target, err := os.Stat(s.Data); err == nil && os.SameFile(source, target) {
		return nil, "", fmt.Errorf("--restore %s: this is the data folder of the new node: move its content "+
			"to another folder, and restore from there", dir)
	}
	r, err := cluster.ReadFolder(dir)
	if err != nil {
		return nil, "", withRestoreRemedy(dir, err)
	}
	if r.Damage != nil {
		fmt.Fprintf(warnings, "Warning: %v. All changes from entry %d on are missing. The data folder of another "+
			"node, or a backup, may have them.\n", r.Damage, r.Damage.From)
	}
	v := storage.ViewOf(r.State)
	return r.State, fmt.Sprintf("the data folder %s: everything up to log entry %d (leases: %d, configuration "+
		"revision: %d)", dir, v.Index(), v.LeaseCount(), v.Revision()), nil
}

// withRestoreRemedy replaces the remedies of a starting node that would be harmful in a restore from dir:
// init would create an empty cluster, and a failing disk should not be written to.
func withRestoreRemedy(dir string, err error) error {
	switch {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("--restore %s: the file system is read-only: copy the folder to a writable disk, and "+
			"restore from the copy", dir)
	case errors.Is(err, disk.ErrNone) && !errors.Is(err, disk.ErrNoFormat):
		return fmt.Errorf("--restore %s: this is not a data folder: specify the folder that contains the file "+
			"node-id, usually %s on the old disk, or a backup file", dir, defaultData)
	}
	return err
}
