// Package accounts implements AccessService: accounts, logins, API tokens and the audit trail.
//
// # Views
//
// Without a quorum, the local socket can create a view: a login with the role viewer that exists only in the
// memory of one node. A view has no account, so it needs no applied log, and no later change gives it more
// rights.
//
// # Login links
//
// The name of a login from a link has a mark before each account on which the login depends, as in
// "ada@example.org as ~chiefs". The mark keeps an account apart from a person of the same name at the
// identity provider. Each call gets only the rights that all these accounts have at that moment. Storing the
// accounts in a new field of the token would be tidier, but would protect nobody before an upgrade is
// finalized.
//
// The node that disables, enables, deletes or creates an account, or sets its password, first revokes the
// logins that depend on the account. So an old login does not become valid again when its account is enabled
// or created again. An unused link ends with any change of a maker's account, and with the token that has
// created it.
//
// From feature level 11, a login stores the hash of the token that has created its link, and the log removes
// the login together with that token. A login without this hash may come from any token of its maker. So the
// node that revokes a token first revokes all such logins that are not older than the token. A join token
// stores the accounts of its maker, and the log removes it when one of them is no longer an unrestricted
// administrator.
//
// The account "first" cannot be deleted, because its certificate has all rights without the account. If the
// state remembered the deletion, the result would only be a disabled account that no list shows.
//
// Tokens of other accounts do not depend on their maker, because programs would stop when an administrator
// leaves.
//
// This package is a shell.
package accounts
