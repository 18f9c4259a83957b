package configs

import (
	"regexp"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
)

// fileBlocksMark begins the line of a stored text that names the blocks that files have taken over (see the
// package comment). The line is a heading, so every release hides it.
const fileBlocksMark = "# Revision 0 of the configuration, blocks of files:"

// blockNames returns the names of the classes of c that block a device. c may be nil.
func blockNames(c *config.Config) (names []string) {
	if c == nil {
		return nil
	}
	for i := range c.Classes {
		if blocklist.Is(&c.Classes[i]) {
			names = append(names, c.Classes[i].Name)
		}
	}
	return names
}

// blockName matches a whole word that can be the name of a block. The name of a vendor prefix is the
// beginning of the names of its cards.
var blockName = regexp.MustCompile(blocklist.Prefix + `[\w.-]*`)

// blockNamesIn returns the words of a text that can be names of blocks.
func blockNamesIn(text string) []string { return blockName.FindAllString(text, -1) }

// fileBlocks returns the names of the current blocks that a file has taken over.
func (p *Part) fileBlocks() []string { return p.fileBlocksAt(p.Revision, p.Config) }

// fileBlocksAt returns the names of the blocks that belong to files in c, the configuration of a revision.
// Earlier releases write no list, so the newest list or file up to that revision decides.
func (p *Part) fileBlocksAt(revision uint64, c *config.Config) []string {
	if p.Name != "" { // Blocks belong to the main text.
		return nil
	}
	names := blockNames(c)
	revisions := p.History
	if h, ok := RevisionIn(p.droppedFiles, revision); ok {
		revisions = []storage.Revision{h}
	}
	for _, h := range slices.Backward(revisions) {
		if h.Revision > revision {
			continue
		}
		text, isFile := strings.CutPrefix(h.Source, storage.FileMark)
		if rest, listed := strings.CutPrefix(text, fileBlocksMark); listed {
			line, _, _ := strings.Cut(rest, "\n")
			return among(names, strings.Fields(line))
		}
		names = among(names, blockNamesIn(text))
		if isFile || h.Revision == 1 {
			return names
		}
	}
	return nil
}

// fileBlocksOf returns the names of the blocks that belong to files once next is applied with the text t.
func (p *Part) fileBlocksOf(next *Next, t *text) []string {
	if next.restores != 0 || p.Name != "" {
		return p.fileBlocksAt(next.restores, next.Config)
	}
	names := blockNames(next.Config)
	if !t.isFile {
		return among(names, p.fileBlocks())
	}
	kept := setOf(t.keptBlocks)
	return slices.DeleteFunc(names, func(name string) bool { return kept[name] })
}

// asFile returns a stored revision as the base of a file. It lacks the blocks that the node has inserted,
// because the file's author has never had them.
func (p *Part) asFile(revision uint64) base {
	file := p.remembered(revision)
	if file.config == nil || p.Name != "" {
		return file
	}
	own := setOf(p.fileBlocksAt(revision, file.config))
	c := *file.config
	c.Classes = slices.DeleteFunc(slices.Clone(c.Classes), func(k config.Class) bool {
		return blocklist.Is(&k) && !own[k.Name]
	})
	file.config = &c
	return file
}

// among returns the names that all contains too.
func among(names, all []string) []string {
	has := setOf(all)
	return slices.DeleteFunc(names, func(name string) bool { return !has[name] })
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// insertBlocks adds the blocks that commands have made to file, unless the file has their classes, or its
// author has seen them in the configuration seen. seen may be nil.
func (k *keeping) insertBlocks(now *Part, file *Next, seen *config.Config) {
	skipped := setOf(slices.Concat(now.fileBlocks(), blockNames(seen)))
	for i := range file.Config.Classes {
		if class := &file.Config.Classes[i]; class.Part == "" { // The name of a part's class lifts no block.
			skipped[class.Name] = true
		}
	}
	var added []config.Class
	var names []string
	for i := range now.Config.Classes {
		if class := &now.Config.Classes[i]; !skipped[class.Name] && blocklist.Is(class) {
			added = append(added, *class)
			names = append(names, class.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	c := file.Config.WithClasses(added)
	source, err := configfile.AppendClasses(file.text("").source, file.Config, c)
	if err != nil || len(c.Validate()) > 0 {
		for _, name := range names {
			k.lose(&config.Step{Kind: config.StepClass, Name: name})
		}
		return
	}
	*file = file.With(c, "", source)
	file.text("").keptBlocks = names
	k.blocks = names
}
