package authz

import (
	adminv1 "port67/proto/admin/v1"
	"port67/storage/access"
)

// Need describes the permissions that a method requires.
type Need struct {
	// Role is the lowest role that may call the method. Nobody means that no authentication is needed.
	Role access.Role
	// Anywhere is set if accounts that are restricted to subnets may not call the method. The other methods
	// either change nothing or check the subnet themselves.
	Anywhere bool
	// OrInParts exempts the accounts that have parts from Anywhere. The method checks the part itself.
	OrInParts bool
}

// NeedOf returns the permissions that a method requires, and whether the method is listed. An unlisted method
// requires an administrator.
func NeedOf(method string) (Need, bool) {
	if viewersMay(method) {
		return Need{Role: access.Viewer}, true
	}
	switch method {
	case adminv1.AccessService_Login_FullMethodName:
		return Need{Role: access.Nobody}, true
	case adminv1.LeaseService_ReleaseLease_FullMethodName, adminv1.LeaseService_DeleteLease_FullMethodName,
		adminv1.LeaseService_QuarantineLease_FullMethodName, adminv1.LeaseService_ClearDeclined_FullMethodName,
		adminv1.LeaseService_RenewLeases_FullMethodName, adminv1.DeviceService_WatchMessages_FullMethodName,
		adminv1.ClusterService_ExamineNode_FullMethodName,     // it writes to the disk
		adminv1.CaptureService_CaptureMessages_FullMethodName: // it shows nonces that clients trust
		return Need{Role: access.Operator}, true

	case adminv1.ClusterService_DrainNode_FullMethodName, adminv1.ClusterService_UndrainNode_FullMethodName,
		adminv1.ClusterService_TransferLeadership_FullMethodName, adminv1.ClusterService_ForgetRelay_FullMethodName,
		adminv1.AlarmService_MuteAlarm_FullMethodName, adminv1.AlarmService_UnmuteAlarm_FullMethodName,
		adminv1.NameService_RetryNames_FullMethodName, adminv1.EventService_ResumeReceiver_FullMethodName,
		adminv1.SourceService_SyncSource_FullMethodName,  // the method checks the role for accept
		adminv1.EventService_TestReceiver_FullMethodName, // this and the next method contact other servers
		adminv1.NameService_CheckZone_FullMethodName, adminv1.ClusterService_ListPrograms_FullMethodName:
		return Need{Role: access.Operator, Anywhere: true}, true

	case adminv1.ReservationService_CreateReservation_FullMethodName,
		adminv1.ReservationService_UpdateReservation_FullMethodName,
		adminv1.ReservationService_DeleteReservation_FullMethodName,
		adminv1.ReservationService_ChangeReservations_FullMethodName,
		adminv1.DeviceService_ReserveDevices_FullMethodName,
		adminv1.ReservationService_ImportReservations_FullMethodName:
		return Need{Role: access.Editor}, true
	case adminv1.ConfigService_ApplyConfig_FullMethodName, adminv1.ConfigService_RollbackConfig_FullMethodName,
		adminv1.SourceService_ReportSync_FullMethodName, adminv1.SourceService_ForgetSync_FullMethodName:
		return Need{Role: access.Editor, Anywhere: true, OrInParts: true}, true
	case adminv1.LeaseService_ImportLeases_FullMethodName, adminv1.SourceService_PauseSource_FullMethodName:
		return Need{Role: access.Editor, Anywhere: true}, true

	case adminv1.AccessService_ListAccounts_FullMethodName,
		adminv1.AccessService_CreateAccount_FullMethodName,
		adminv1.AccessService_UpdateAccount_FullMethodName,
		adminv1.AccessService_DeleteAccount_FullMethodName, adminv1.AccessService_CreateAPIToken_FullMethodName,
		adminv1.AccessService_ListAPITokens_FullMethodName,
		adminv1.AccessService_RevokeAPIToken_FullMethodName,
		adminv1.BackupService_CreateBackup_FullMethodName, // a backup contains the cluster's keys
		adminv1.AccessService_CreateLoginLink_FullMethodName, adminv1.ClusterService_RemoveNode_FullMethodName,
		adminv1.ClusterService_CreateToken_FullMethodName, adminv1.ClusterService_TakeOver_FullMethodName,
		adminv1.ClusterService_AdvanceTime_FullMethodName, adminv1.ClusterService_EndRecovery_FullMethodName,
		adminv1.ClusterService_ForgetOldNodes_FullMethodName, adminv1.ClusterService_ConfirmRestore_FullMethodName,
		adminv1.ClusterService_FinalizeUpgrade_FullMethodName, adminv1.ClusterService_RestartNode_FullMethodName,
		adminv1.ClusterService_RenewCertificate_FullMethodName, adminv1.ClusterService_AddAuthority_FullMethodName,
		adminv1.ClusterService_RetireAuthority_FullMethodName, adminv1.SourceService_PutSourceKey_FullMethodName,
		adminv1.NameService_PutZoneKey_FullMethodName, adminv1.NameService_DeleteZoneKey_FullMethodName,
		adminv1.EventService_PutReceiverKey_FullMethodName, adminv1.EventService_DeleteReceiverKey_FullMethodName:
		return administrators(), true
	}
	return administrators(), false
}

// viewersMay reports whether a method requires only the role viewer.
func viewersMay(method string) bool {
	switch method {
	case adminv1.AccessService_Logout_FullMethodName, adminv1.AccessService_GetAuditRecord_FullMethodName,
		adminv1.AccessService_ListAudit_FullMethodName, // auditors need no write access
		adminv1.AccessService_ExportAudit_FullMethodName, adminv1.AccessService_WhoAmI_FullMethodName,
		adminv1.AccessService_SetPassword_FullMethodName, // the method checks the role for other accounts
		adminv1.ClusterService_GetStatus_FullMethodName, adminv1.ClusterService_CompareNodes_FullMethodName,
		adminv1.ClusterService_ListNodes_FullMethodName, adminv1.ClusterService_GetNode_FullMethodName,
		adminv1.ClusterService_ListForeignServers_FullMethodName, adminv1.ClusterService_GetTraffic_FullMethodName,
		adminv1.ClusterService_GetActivity_FullMethodName, adminv1.ClusterService_GetAuthorities_FullMethodName,
		adminv1.ConfigService_GetConfig_FullMethodName, adminv1.ConfigService_ListRevisions_FullMethodName,
		adminv1.ConfigService_DiffConfig_FullMethodName, adminv1.DeviceService_FindDevices_FullMethodName,
		adminv1.EventService_WatchEvents_FullMethodName, adminv1.ExplainService_Explain_FullMethodName,
		adminv1.LeaseService_ListLeases_FullMethodName, adminv1.LeaseService_GetLease_FullMethodName,
		adminv1.LeaseService_ListLeaseHistory_FullMethodName, adminv1.LeaseService_WatchLeases_FullMethodName,
		adminv1.NameService_ListNames_FullMethodName, adminv1.NameService_ListZones_FullMethodName,
		adminv1.NameService_ListZoneKeys_FullMethodName, // this and the next method return no secrets
		adminv1.EventService_ListReceivers_FullMethodName, adminv1.SubnetService_ListOptions_FullMethodName,
		adminv1.ReservationService_ListReservations_FullMethodName,
		adminv1.SubnetService_ListSubnets_FullMethodName, adminv1.SubnetService_GetSubnet_FullMethodName,
		adminv1.SubnetService_GetSubnetUsage_FullMethodName, adminv1.DoctorService_ListFindings_FullMethodName,
		adminv1.SubnetService_DraftSubnet_FullMethodName, adminv1.SubnetService_DraftPool_FullMethodName,
		adminv1.ClusterService_ListRelays_FullMethodName, adminv1.AlarmService_ListAlarms_FullMethodName,
		adminv1.SearchService_Suggest_FullMethodName, adminv1.SourceService_ListSources_FullMethodName,
		adminv1.AlarmService_ListAlarmHistory_FullMethodName, adminv1.DeviceService_ListDevices_FullMethodName,
		adminv1.SubnetService_DraftOptions_FullMethodName,
		adminv1.DeviceService_DraftDeviceBlock_FullMethodName,
		adminv1.DeviceService_ListDeviceBlocks_FullMethodName,
		adminv1.SearchService_FindAddress_FullMethodName, adminv1.ConfigService_ListConfigParts_FullMethodName,
		"/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/List", "/grpc.health.v1.Health/Watch",
		"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
		"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo":
		return true
	}
	return false
}

func administrators() Need { return Need{Role: access.Administrator, Anywhere: true} }
