package sim

// harmless lists the commands, fields and keys that the worlds need not play, with the reason why they cannot
// affect who holds an address, or where else they are played. A name includes the fields below it.
var harmless = []struct{ why, names string }{
	{
		"accounts and their tokens decide who may send a command, not what the command does",
		"PutAccount DeleteAccount AddAPIToken RevokeAPIToken",
	},
	{"a vendor class is only stored for display", "Bind.VendorClass Extend.VendorClass"},
	{"it only decides when a join token ends", "AddToken.Makers"},
	{
		"it only changes which address is chosen, which is played for Offer; an import chooses none",
		"Bind.Client.OfferInUse TakeLease.Client.OfferInUse",
	},
	{"it is in no log; the simulated nodes apply with it, and the judge without it", "SetConfig.Ahead"},
	{"Apply records the origin, and applies the command inside unchanged", "Audited Conclude"},
	{"the search for old nodes only reports, or stops those nodes", "ForgetOldMembers RemoveNode.Sought"},
	{"it releases credentials and boot scripts, on which no address depends", "ConfirmRestore"},
	{"a record's options only go into the reply", "ChangeReservations.Changes.Record.Options"},
	{"its extras only go into the reply, or back to a program", "ChangeReservations.Changes.Record.Extras"},
	{"a ticket only decides about a take-over, and test/stories plays arbiters on real nodes", "SetTicket"},
	{"only a take-over commits it, and test/stories plays take-overs on real nodes", "BeginRecovery"},
	{"it only lifts a wait after a take-over, which test/stories plays", "ReplaceNode.Outdone"},
	{"it only decides what ends a drain, which test/stories plays on real nodes", "DrainNode.Cause"},
	{"the leader acts on it with forced deletions, which test/stories plays", "setting:identity.old-device-gone"},
	{"they only say which texts a revision stores", "SetConfig.Parts SetConfig.KeepsMain"},
	{"a part is a level of inheritance, which TestAnyConfig_P1 and test/stories play with restores", "file:part"},
	{"certificates decide who is a node, not what a node does", "ChangeAuthority"},
	{
		"names in the DNS follow the leases",
		`LeadZones NoteRecords PutZoneKey DeleteZoneKey RetryNames file:ddns-zones table:Zone setting:ddns.domain
		setting:ddns.transfer setting:ddns.generate reservation:hostname Bind.Client.Unnamed Offer.Client.Unnamed
		Extend.Booted TakeLease.Client.Hostname ChangeReservations.Changes.Record.Hostname`,
	},
	{
		"event receivers, leasequeries and the list of other servers only report",
		`NoteReceivers PutReceiverKey DeleteReceiverKey ResumeReceiver file:event-receivers table:Receiver
		file:leasequery.tls file:known-servers`,
	},
	{
		"a source decides who may change a record, not what the record does",
		`NoteSource PauseSource PutSourceKey file:reservation-sources table:Source
		ChangeReservations.Changes.Record.Source`,
	},
	{
		"the last file of an account only decides whether a node refuses the next file",
		`NoteFile`,
	},
	{
		"the result of dhcpctl sync only decides about an alarm",
		`NoteSync`,
	},
	{
		"texts and stamps are only for people",
		`AdvanceTime.Author ChangeReservations.Author ClearDeclined.Author DeleteLease.Author EndRecovery.Author
		ReleaseLease.Author TakeLease.Author SetConfig.Comment SetConfig.Source SetConfig.Wall
		ChangeReservations.Changes.Record.Name ChangeReservations.Changes.Record.Note
		ChangeReservations.Changes.Record.Labels pool:name pool:note subnet:name subnet:note subnet:kea-id
		table:Groups reservation:user-context reservation:keep`,
	},
	{
		"only real nodes can tell that the absent members are back, so their tests play it",
		`EndRecovery.TookOver`,
	},
	{
		"Apply sets these fields itself",
		`ChangeReservations.Changes.Record.Created ChangeReservations.Changes.Record.Changed
		ChangeReservations.Changes.Record.Revision`,
	},
	{
		"these fields of a member are for display, or are set by commands of their own, which are played",
		`Found.Node.AdminAddr Found.Node.Version Found.Node.Drained Found.Node.Removed Found.Node.Was
		Found.Node.Replaced PutNode.Node.AdminAddr PutNode.Node.Version PutNode.Node.Drained PutNode.Node.Removed
		PutNode.Node.Was PutNode.Node.Replaced UseToken.Node.AdminAddr UseToken.Node.Version UseToken.Node.Drained
		UseToken.Node.Removed UseToken.Node.Was UseToken.Node.Replaced ReplaceNode.Node.AdminAddr
		ReplaceNode.Node.Version ReplaceNode.Node.Drained ReplaceNode.Node.Removed ReplaceNode.Node.Was
		ReplaceNode.Node.Replaced`,
	},
	{
		"the IPv6 addresses of a member only close addresses to clients, as its IPv4 addresses do",
		`Found.Node.Addresses6 PutNode.Node.Addresses6 UseToken.Node.Addresses6 ReplaceNode.Node.Addresses6`,
	},
	{
		"a room is for display, and a witness is a drained node that receives no messages",
		`Found.Node.Room Found.Node.Witness PutNode.Node.Room PutNode.Node.Witness UseToken.Node.Room
		UseToken.Node.Witness ReplaceNode.Node.Room ReplaceNode.Node.Witness`,
	},
	{
		"an import never sets these fields, and a node sets Varies only for a REQUEST",
		`TakeLease.Client.Classes TakeLease.Client.Firmware TakeLease.Client.Succeeds TakeLease.Client.Unnamed
		TakeLease.Client.Varies TakeLease.Client.XID TakeLease.Client.Clone Offer.Client.Varies`,
	},
	{
		"they only make clients renew earlier or later within the lease time, which they do here at any time",
		`Bind.Client.XID Offer.Client.XID Extend.XID setting:t1 setting:t2 setting:timer-spread
		setting:lease.preferred`,
	},
	{
		"they change the options or the layout of a reply, but neither its address nor its lease time",
		`file:option-definitions file:option-spaces table:OptionDefinition table:OptionSpace table:Guarded
		table:Guarded6 setting:options6 setting:always-send setting:always-send6 setting:never-send
		setting:never-send6 setting:add-default-to-121 setting:boot-file-name setting:next-server
		setting:server-name setting:bootp.always-options setting:bootp.files setting:echo-client-id
		setting:max-reply-size setting:min-reply-size setting:nul-terminate setting:option-overload
		setting:no-boot-file setting:preference pool:uplink`,
	},
	{
		"they decide whether a message is accepted or a reply arrives, and any message may be lost here",
		`file:limits.discover-per-circuit file:server-duids file:relays relay:address relay:reply-to
		relay:reply-port relay:return-relay-info setting:always-broadcast setting:nak-offlink-renew
		setting:unicast`,
	},
	{
		"they only select the link of a message, and clients move between links here",
		"relay:link-selection subnet:interface-ids",
	},
	{"all nodes share it like a service address, which is played", "subnet:server-identifier"},
	{"boot servers only read the state", "file:boot-scripts file:boot-all-subnets"},
	{"RARP commits nothing, and gives a device only its reserved address", "reservation:rarp"},
}
