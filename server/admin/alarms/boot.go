package alarms

import adminv1 "port67/proto/admin/v1"

// BootServer is the server for the boot files of this node.
type BootServer interface {
	// Trouble returns why machines cannot boot from the node, and the remedy, or empty texts. It never blocks.
	Trouble() (trouble, remedy string)
	// Serves reports whether the node has a folder.
	Serves() bool
	Folder() *adminv1.BootFolder
	Fetches(addresses []string) []*adminv1.BootFetch
}

// BootFolder describes the boot files of this node. It returns nil if there is nothing to describe.
func (ev *Evaluator) BootFolder() *adminv1.BootFolder {
	return ev.Boot.Folder()
}

// BootFetches returns the last requests for boot files that this node has received from these addresses.
func (ev *Evaluator) BootFetches(addresses []string) []*adminv1.BootFetch {
	return ev.Boot.Fetches(addresses)
}

// BootImpairments returns an impairment if machines cannot boot from this node.
func (ev *Evaluator) BootImpairments() []Impairment {
	trouble, remedy := ev.Boot.Trouble()
	if trouble == "" {
		return nil
	}
	self := ev.SelfName()
	return []Impairment{impaired(impairedBoot, bootFilesMissing.of(self, &Alarm{
		Subject: "boot files of " + self, Text: trouble, Remedy: remedy, Node: self,
		Details: "machines may not boot from node " + self + ": " + trouble,
	}))}
}
