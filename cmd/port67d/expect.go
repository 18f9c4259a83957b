package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"port67/internal/readtext"
	"port67/server/admin"
	"port67/server/rehearsal"
	"port67/server/rehearsal/expectation"
	"port67/storage/config"
)

// expectJob is the part of port67d check that tests expectations.
type expectJob struct {
	file, reservations string
	unmet              error // an unmetError, or nil
}

// unmetError means that the files are valid, but some expectations do not hold.
type unmetError struct{ error }

// expectFlags adds the flags for expectations.
func expectFlags(cmd *cobra.Command) *expectJob {
	var j expectJob
	cmd.Flags().StringVar(&j.file, "expect", "", "file of expectations to test (default for --config: dhcp.yaml "+
		"next to this file)")
	cmd.Flags().StringVar(&j.reservations, "reservations", "", "with --expect: table of the reservations "+
		"outside the configuration file")
	return &j
}

// complete validates the flags, and sets the default of the configuration file.
func (j *expectJob) complete(configuration *[]string) error {
	switch {
	case j.file == "" && j.reservations != "":
		return usage(errors.New("the file of expectations is missing: name it with --expect"))
	case j.file != "" && len(*configuration) == 0:
		beside := filepath.Join(filepath.Dir(j.file), "dhcp.yaml")
		*configuration = []string{beside}
		if _, err := os.Stat(beside); err != nil {
			return fmt.Errorf("%s has no dhcp.yaml next to it: name the configuration with --config", j.file)
		}
	}
	return nil
}

// check tests the expectations, if there are any, and prints the differences. It returns the problems of the
// files, and sets j.unmet.
func (j *expectJob) check(out io.Writer, configuration string, conf *config.Config) error {
	if j.file == "" {
		return nil
	}
	src, err := readtext.Bytes(j.file, readtext.Document)
	if err != nil {
		return fmt.Errorf("expectations: %w", err)
	}
	stage, err := rehearsal.NewStage(conf, time.Now())
	if err != nil {
		return err
	}
	file, problems := expectation.Read(j.file, src, stage.View().Config())
	wrong := []error{j.loadReservations(out, stage)}
	for _, p := range problems {
		wrong = append(wrong, errors.New(p.String()))
	}
	if err := errors.Join(wrong...); err != nil {
		return err
	}
	differences := file.Check(stage)
	if len(differences) == 0 {
		_, err := fmt.Fprintf(out, "%s: %s\n", j.file,
			rehearsal.Counted(file.Len(), "expectation holds", "expectations hold"))
		return err
	}
	expectation.WriteDiff(out, configuration, differences)
	unmet, hint := make(map[int]bool), ""
	for _, d := range differences {
		if unmet[d.Expectation] = true; d.Unreserved && j.reservations == "" {
			hint = "\nreservations outside the configuration file were not read: if there are any, export them " +
				"with dhcpctl reservation list --outside-file -o csv, and add --reservations FILE"
		}
	}
	j.unmet = unmetError{fmt.Errorf("%s: %s, out of %d%s", j.file,
		rehearsal.Counted(len(unmet), "expectation does not hold", "expectations do not hold"), file.Len(), hint)}
	return nil
}

// loadReservations adds the table of --reservations to the stage.
func (j *expectJob) loadReservations(out io.Writer, stage *rehearsal.Stage) error {
	if j.reservations == "" {
		return nil
	}
	table, err := readtext.Bytes(j.reservations, readtext.Document)
	if err != nil {
		return fmt.Errorf("reservations: %w", err)
	}
	n, err := admin.LoadRecords(j.reservations, table, stage.View(), stage.Apply)
	if err == nil {
		_, err = fmt.Fprintf(out, "%s: %s outside the configuration file\n", j.reservations,
			rehearsal.Counted(n, "reservation", "reservations"))
	}
	return err
}
