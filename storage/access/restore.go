package access

// SetVersions gives all accounts one version. A restore uses it, so that no lost version is repeated.
func (b *Book) SetVersions(version uint64) {
	b.accounts = b.Accounts()
	for i := range b.accounts {
		b.accounts[i].Version = version
	}
}
