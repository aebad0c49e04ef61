{{- if and (include "squall.isCluster" .) .Values.certificateAuthority.certManager }}
{{- $name := printf "%s-ca" (include "squall.fullname" .) }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "squall.metadata" (list . $name) | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "squall.metadata" (list . $name) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }}
  secretName: {{ include "squall.caSecretName" . | quote }}
  duration: 87600h0m0s
  {{- /* With the same key, nodes trust each other while a renewal reaches their pods. */}}
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Never}
  issuerRef: {group: cert-manager.io, kind: Issuer, name: {{ $name }}}
{{- end }}
