package checks

// checkRestore shows how long a restore would close the pools. Nothing is wrong yet, so the verdict is OK.
func checkRestore(f *Facts, r *Report) {
	if wait := f.Status.GetRestoreWait(); wait != "" {
		r.Add(OK, "", "%s", wait)
	}
}
