//go:build ignore

// Package main contains two programs whose dependencies are listed in .ci/deploy.mod: image.go for make
// image, and check.go for make manifests. The latter parses the manifests as Kubernetes and Compose do, and
// reports unknown keys and wrong types.
//
// This package is a shell.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/compose-spec/compose-go/v2/cli"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

func main() {
	err := errors.Join(
		kubernetes("ops/deploy/kubernetes"),
		compose("ops/deploy/compose/compose.yaml"), compose("ops/deploy/compose/host.yaml"))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func kubernetes(folder string) error {
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), folder)
	if err != nil {
		return fmt.Errorf("%s: %w", folder, err)
	}
	scheme := runtime.NewScheme()
	err = errors.Join(appsv1.AddToScheme(scheme), corev1.AddToScheme(scheme), policyv1.AddToScheme(scheme))
	decoder := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme,
		json.SerializerOptions{Yaml: true, Strict: true})
	for _, object := range built.Resources() {
		text, wrong := object.AsYAML()
		if wrong == nil {
			_, _, wrong = decoder.Decode(text, nil, nil)
		}
		if wrong != nil {
			err = errors.Join(err, fmt.Errorf("%s: %s: %w", folder, object.CurId(), wrong))
		}
	}
	return err
}

func compose(file string) error {
	options, err := cli.NewProjectOptions([]string{file},
		cli.WithEnv([]string{"RELEASE=1.2.3", "ADDRESS=10.67.0.2"}))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if _, err := options.LoadProject(context.Background()); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}
