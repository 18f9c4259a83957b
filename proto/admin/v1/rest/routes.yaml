# Maps HTTP requests to calls of the admin API. Fields that are neither in the path nor in the body are
# query parameters. A test in this folder checks that every call has a route.
# A value that may contain slashes needs a pattern, as in {key=**}. proto/gen.sh leaves the patterns, and the
# lines with additional_bindings, out of openapi.json.
type: google.api.Service
config_version: 3
http:
  rules:
    - {selector: port67.admin.v1.AccessService.Login, post: /v1/login, body: "*"}
    - {selector: port67.admin.v1.AccessService.CreateLoginLink, post: /v1/login-link, body: "*"}
    - {selector: port67.admin.v1.AccessService.Logout, post: /v1/logout, body: "*"}
    - {selector: port67.admin.v1.AccessService.WhoAmI, get: /v1/whoami}
    - {selector: port67.admin.v1.AccessService.SetPassword, post: /v1/password, body: "*"}
    - {selector: port67.admin.v1.AccessService.ListAccounts, get: /v1/accounts}
    - {selector: port67.admin.v1.AccessService.CreateAccount, post: /v1/accounts, body: "*"}
    - {selector: port67.admin.v1.AccessService.UpdateAccount, patch: "/v1/accounts/{account.name}", body: account}
    - {selector: port67.admin.v1.AccessService.DeleteAccount, delete: "/v1/accounts/{name}"}
    - {selector: port67.admin.v1.AccessService.ListAPITokens, get: /v1/tokens}
    - {selector: port67.admin.v1.AccessService.CreateAPIToken, post: /v1/tokens, body: "*"}
    - {selector: port67.admin.v1.AccessService.RevokeAPIToken, delete: "/v1/tokens/{id}"}
    - {selector: port67.admin.v1.AccessService.ListAudit, get: /v1/audit}
    - {selector: port67.admin.v1.AccessService.GetAuditRecord, get: "/v1/audit/{number}"}
    - {selector: port67.admin.v1.AccessService.ExportAudit, get: "/v1/audit:export"}

    - {selector: port67.admin.v1.BackupService.CreateBackup, post: /v1/backup, body: "*"}

    - {selector: port67.admin.v1.CaptureService.CaptureMessages, post: /v1/capture, body: "*"}

    - {selector: port67.admin.v1.ClusterService.GetStatus, get: /v1/cluster}
    - {selector: port67.admin.v1.ClusterService.TransferLeadership, post: "/v1/cluster:transfer", body: "*"}
    - {selector: port67.admin.v1.ClusterService.ListPrograms, get: "/v1/programs"}
    - {selector: port67.admin.v1.ClusterService.RestartNode, post: "/v1/nodes/{node}:restart", body: "*"}
    - {selector: port67.admin.v1.ClusterService.TakeOver, post: "/v1/cluster:takeOver", body: "*"}
    - {selector: port67.admin.v1.ClusterService.ListRelays, get: /v1/relays}
    - {selector: port67.admin.v1.ClusterService.ForgetRelay, delete: "/v1/relays/{address}"}
    - {selector: port67.admin.v1.ClusterService.CreateToken, post: "/v1/cluster:token", body: "*"}
    - {selector: port67.admin.v1.ClusterService.RenewCertificate, post: "/v1/nodes/{node}:renewCertificate", body: "*"}
    - {selector: port67.admin.v1.ClusterService.GetAuthorities, get: /v1/cluster/authorities}
    - {selector: port67.admin.v1.ClusterService.AddAuthority, post: "/v1/cluster:addAuthority", body: "*"}
    - {selector: port67.admin.v1.ClusterService.RetireAuthority, post: "/v1/cluster:retireAuthority", body: "*"}
    - {selector: port67.admin.v1.ClusterService.AdvanceTime, post: "/v1/cluster:advanceTime", body: "*"}
    - {selector: port67.admin.v1.ClusterService.EndRecovery, post: "/v1/cluster:endRecovery", body: "*"}
    - {selector: port67.admin.v1.ClusterService.ForgetOldNodes, post: "/v1/cluster:forgetOldNodes", body: "*"}
    - {selector: port67.admin.v1.ClusterService.ConfirmRestore, post: "/v1/cluster:confirmRestore", body: "*"}
    - {selector: port67.admin.v1.ClusterService.FinalizeUpgrade, post: "/v1/cluster:finalizeUpgrade", body: "*"}
    - {selector: port67.admin.v1.ClusterService.CompareNodes, get: /v1/cluster/comparison}
    - {selector: port67.admin.v1.ClusterService.ListNodes, get: /v1/nodes}
    - {selector: port67.admin.v1.ClusterService.GetNode, get: "/v1/nodes/{node}"}
    - {selector: port67.admin.v1.ClusterService.RemoveNode, delete: "/v1/nodes/{node}"}
    - {selector: port67.admin.v1.ClusterService.DrainNode, post: "/v1/nodes/{node}:drain", body: "*"}
    - {selector: port67.admin.v1.ClusterService.UndrainNode, post: "/v1/nodes/{node}:undrain", body: "*"}
    - {selector: port67.admin.v1.ClusterService.ListForeignServers, get: /v1/foreign-servers}
    - {selector: port67.admin.v1.ClusterService.ExamineNode, post: /v1/examine, body: "*"}
    - {selector: port67.admin.v1.ClusterService.GetTraffic, get: /v1/traffic}
    - {selector: port67.admin.v1.ClusterService.GetActivity, get: /v1/activity}

    - {selector: port67.admin.v1.ConfigService.GetConfig, get: /v1/config}
    - {selector: port67.admin.v1.ConfigService.ListRevisions, get: /v1/config/revisions}
    - {selector: port67.admin.v1.ConfigService.ListConfigParts, get: /v1/config/parts}
    - {selector: port67.admin.v1.ConfigService.DiffConfig, post: "/v1/config:diff", body: "*"}
    - {selector: port67.admin.v1.ConfigService.ApplyConfig, post: "/v1/config:apply", body: "*"}
    - {selector: port67.admin.v1.ConfigService.RollbackConfig, post: "/v1/config:rollback", body: "*"}

    - {selector: port67.admin.v1.DeviceService.FindDevices, get: /v1/devices}
    - {selector: port67.admin.v1.DeviceService.ListDevices, get: "/v1/devices:list"}
    - {selector: port67.admin.v1.DeviceService.ReserveDevices, post: "/v1/devices:reserve", body: "*"}
    - {selector: port67.admin.v1.DeviceService.WatchMessages, get: "/v1/devices:messages"}
    - {selector: port67.admin.v1.DeviceService.DraftDeviceBlock, post: "/v1/devices:draftBlock", body: "*"}
    - {selector: port67.admin.v1.DeviceService.ListDeviceBlocks, get: "/v1/devices:blocks"}

    - {selector: port67.admin.v1.DoctorService.ListFindings, get: /v1/findings}

    - {selector: port67.admin.v1.EventService.WatchEvents, get: /v1/events}
    - {selector: port67.admin.v1.AlarmService.ListAlarms, get: /v1/alarms}
    - {selector: port67.admin.v1.AlarmService.ListAlarmHistory, get: /v1/alarms/history}
    - {selector: port67.admin.v1.AlarmService.MuteAlarm, post: "/v1/alarms:mute", body: "*"}
    - {selector: port67.admin.v1.AlarmService.UnmuteAlarm, post: "/v1/alarms:unmute", body: "*"}
    - {selector: port67.admin.v1.EventService.ListReceivers, get: /v1/receivers}
    - {selector: port67.admin.v1.EventService.TestReceiver, post: "/v1/receivers/{name}:test"}
    - {selector: port67.admin.v1.EventService.ResumeReceiver, post: "/v1/receivers/{name}:resume", body: "*"}
    - {selector: port67.admin.v1.EventService.PutReceiverKey, put: "/v1/receivers/{name}/key", body: "*"}
    - {selector: port67.admin.v1.EventService.DeleteReceiverKey, delete: "/v1/receivers/{name}/key"}

    - {selector: port67.admin.v1.ExplainService.Explain, post: "/v1/explain", body: "*"}

    - {selector: port67.admin.v1.LeaseService.ListLeases, get: /v1/leases}
    - selector: port67.admin.v1.LeaseService.GetLease
      get: "/v1/leases/{address}"
      additional_bindings: [{get: "/v1/leases/{address=*/*}"}] # a delegated prefix
    - selector: port67.admin.v1.LeaseService.DeleteLease
      delete: "/v1/leases/{address}"
      additional_bindings: [{delete: "/v1/leases/{address=*/*}"}] # a delegated prefix
    - selector: port67.admin.v1.LeaseService.ReleaseLease
      post: "/v1/leases/{address}:release"
      body: "*"
      additional_bindings: [{post: "/v1/leases/{address=*/*}:release", body: "*"}]
    - selector: port67.admin.v1.LeaseService.QuarantineLease
      post: "/v1/leases/{address}:quarantine"
      body: "*"
      additional_bindings: [{post: "/v1/leases/{address=*/*}:quarantine", body: "*"}]
    - {selector: port67.admin.v1.LeaseService.ListLeaseHistory, get: "/v1/leases:history"}
    - {selector: port67.admin.v1.LeaseService.WatchLeases, get: "/v1/leases:watch"}
    - {selector: port67.admin.v1.LeaseService.ClearDeclined, post: "/v1/leases:clearDeclined", body: "*"}
    - {selector: port67.admin.v1.LeaseService.RenewLeases, post: "/v1/leases:renew", body: "*"}
    - {selector: port67.admin.v1.LeaseService.ImportLeases, post: "/v1/leases:import", body: "*"}

    - {selector: port67.admin.v1.NameService.ListNames, get: /v1/names}
    - {selector: port67.admin.v1.NameService.RetryNames, post: "/v1/names:retry", body: "*"}
    - {selector: port67.admin.v1.NameService.ListZones, get: /v1/zones}
    - selector: port67.admin.v1.NameService.CheckZone # a zone name may contain a slash (RFC 2317)
      post: "/v1/zones:check"
      body: "*"
    - {selector: port67.admin.v1.NameService.ListZoneKeys, get: /v1/zone-keys}
    - {selector: port67.admin.v1.NameService.PutZoneKey, post: /v1/zone-keys, body: "*"}
    - {selector: port67.admin.v1.NameService.DeleteZoneKey, delete: "/v1/zone-keys/{name}"}

    - {selector: port67.admin.v1.ReservationService.ListReservations, get: /v1/reservations}
    - {selector: port67.admin.v1.ReservationService.CreateReservation, post: /v1/reservations, body: reservation}
    - {selector: port67.admin.v1.ReservationService.UpdateReservation, patch: "/v1/reservations/{key=**}", body: reservation}
    - {selector: port67.admin.v1.ReservationService.DeleteReservation, delete: "/v1/reservations/{key=**}"}
    - {selector: port67.admin.v1.ReservationService.ChangeReservations, post: "/v1/reservations:change", body: "*"}
    - {selector: port67.admin.v1.ReservationService.ImportReservations, post: "/v1/reservations:import", body: "*"}

    - {selector: port67.admin.v1.SourceService.ListSources, get: /v1/sources}
    - {selector: port67.admin.v1.SourceService.SyncSource, post: "/v1/sources/{name}:sync"}
    - {selector: port67.admin.v1.SourceService.PauseSource, post: "/v1/sources/{name}:pause", body: "*"}
    - {selector: port67.admin.v1.SourceService.PutSourceKey, put: "/v1/sources/{name}/key", body: "*"}
    - {selector: port67.admin.v1.SourceService.ReportSync, post: "/v1/sync:report", body: "*"}
    - {selector: port67.admin.v1.SourceService.ForgetSync, post: "/v1/sync:forget", body: "*"}

    - {selector: port67.admin.v1.SearchService.Suggest, get: /v1/suggestions}
    - {selector: port67.admin.v1.SearchService.FindAddress, get: "/v1/addresses:find"}

    - {selector: port67.admin.v1.SubnetService.ListSubnets, get: /v1/subnets}
    - {selector: port67.admin.v1.SubnetService.GetSubnet, get: "/v1/subnets/{prefix=*/**}"}
    - {selector: port67.admin.v1.SubnetService.GetSubnetUsage, get: "/v1/subnets/{prefix=*/**}:usage"}
    - {selector: port67.admin.v1.SubnetService.DraftSubnet, post: "/v1/subnets:draft", body: "*"}
    - {selector: port67.admin.v1.SubnetService.DraftPool, post: "/v1/subnets:draftPool", body: "*"}
    - {selector: port67.admin.v1.SubnetService.DraftOptions, post: "/v1/options:draft", body: "*"}
    - {selector: port67.admin.v1.SubnetService.ListOptions, get: /v1/options}
