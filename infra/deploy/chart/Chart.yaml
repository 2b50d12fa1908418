apiVersion: v2
name: multidc
description: Strongly consistent state across datacenters, for .NET
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
