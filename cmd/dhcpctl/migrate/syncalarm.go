package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
)

// This file sends the result of each run to the cluster (see the package comment).

const (
	// sendWait is the timeout for sending a result. It is short, because a provisioning system may be waiting.
	sendWait = 5 * time.Second
	// reasonMax is the maximum length of a reason in bytes.
	reasonMax = 900
	everyMax  = 365 * 24 * time.Hour
)

// runAndSend makes one run, and sends its result. It sends while it has the lock, so that the cluster keeps
// the result of the last run.
func runAndSend(inv *invocation.Invocation, c *cobra.Command, j *syncJob) error {
	if inv.DryRun {
		return runSync(inv, c, j)
	}
	unlock, err := syncguard.Lock(c.Context(), j.folder)
	if err == nil {
		defer func() { _ = unlock() }() // The end of the process releases the lock too.
		err = runSync(inv, c, j)
	}
	code, message := explainRun(inv, err)
	if (code == invocation.ExitDone || code == invocation.ExitRefused) && !errors.Is(err, errOtherPart) &&
		!errors.Is(err, configchange.ErrNoParts) {
		sendResult(inv, c, j.resultOf(err, message), err)
	}
	if err != nil {
		return invocation.Exit(code)
	}
	return nil
}

// explainRun prints the error of a run. It returns the exit code, and the printed message.
func explainRun(inv *invocation.Invocation, err error) (code int, message string) {
	var printed strings.Builder
	terminal := inv.Err
	inv.Err = io.MultiWriter(&printed, terminal)
	code = inv.Explain(err)
	inv.Err = terminal
	return code, printed.String()
}

// resultOf returns the report about a run that has ended with err, for which it has printed a message.
func (j *syncJob) resultOf(err error, message string) *adminv1.ReportSyncRequest {
	host, _ := os.Hostname()
	req := &adminv1.ReportSyncRequest{Host: cmp.Or(host, "the provisioning host"), Part: j.part.name}
	if j.run.Before != nil { // The site file may have been unreadable.
		req.Part = cmp.Or(j.run.Before.Part, req.GetPart())
	}
	if j.every > 0 {
		req.Every = durationpb.New(j.every)
	}
	if err != nil {
		req.Trouble = publicReason(cmp.Or(message, err.Error(), "the files were refused"))
		req.Trial = j.run.Before == nil || j.run.Before.Revision == 0
	}
	return req
}

// excerpts matches what may be a secret in a message: quoted text of a file, and URLs.
var excerpts = regexp.MustCompile(`"(?:[^"\\]|\\.)*"?|\w+://\S+`)

// publicReason returns a message without its excerpts, because every viewer and event receiver sees alarms.
func publicReason(message string) string {
	message = strings.ReplaceAll(message, "dhcpctl: ", "")
	message = excerpts.ReplaceAllString(strings.ToValidUTF8(message, "?"), "…")
	return humanize.Abbreviate(message, reasonMax)
}

// sendResult sends the report about a run that has ended with runErr. A failure causes at most a warning.
func sendResult(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ReportSyncRequest, runErr error) {
	_, err := inv.APIWithin(c, sendWait).ReportSync(c.Context(), req)
	switch status.Code(err) {
	case codes.OK, codes.FailedPrecondition: // The feature level may be too low to store a result.
	case status.Code(runErr): // The run has printed the cause.
	default:
		fmt.Fprintf(inv.Err, "warning: the cluster has not received the result of this run: %s\n",
			status.Convert(err).Message())
	}
}

func syncForget(inv *invocation.Invocation) *cobra.Command {
	var part string
	c := &cobra.Command{
		Use:   "forget",
		Short: "End the alarm about a sync that you no longer use",
		Long: `Make the cluster forget the result and the interval of the last run, which ends the alarm
sync_stale. The configuration stays. Stop the timer or job first, because its next run
reports again.`,
		Example: "  dhcpctl sync forget",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := listRevisions(inv, c, part); err != nil { // An older node would forget the main text's runs.
				return err
			}
			resp, err := inv.API(c).ForgetSync(c.Context(),
				&adminv1.ForgetSyncRequest{ValidateOnly: inv.DryRun, Part: part})
			if err != nil {
				return err
			}
			if part != "" {
				return inv.Report(resp, "the cluster expects no more runs of dhcpctl sync for part %s", part)
			}
			return inv.Report(resp, "the cluster expects no more runs of dhcpctl sync")
		},
	}
	c.Flags().StringVar(&part, "part", "", "forget the runs for this part (default: those for the main text)")
	return inv.Changes(c)
}
