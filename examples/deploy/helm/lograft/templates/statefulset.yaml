apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "lograft.metadata" . | nindent 2 }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.nodes }}
  # The ordinal is the node id.
  ordinals: { start: 1 }
  # A new cluster forms only when all nodes run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "lograft.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "lograft.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/configmap.yaml") . | sha256sum }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # On SIGTERM the node drains RocketMQ clients for up to 35 s, and then needs up to 10 s.
      terminationGracePeriodSeconds: 50
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- with .Values.antiAffinityKey }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ . }}
              labelSelector:
                matchLabels: {{- include "lograft.labels" $ | nindent 18 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: lograft
          image: {{ required "set image to your build of the Dockerfile" .Values.image | quote }}
          args: [broker, --id, $(NODE_ID), --config, /etc/lograft/cluster.yml]
          env:
            - name: NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: peer, containerPort: 9193 }
            - { name: https, containerPort: 9293 }
          # Allows ten minutes for recovery after a crash.
          startupProbe:
            httpGet: { scheme: HTTPS, port: https, path: /livez }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /livez }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /readyz }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/lograft, readOnly: true }
            # Without subPath, so that renewed certificates reach a running pod.
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: data, mountPath: /var/lib/lograft }
      volumes:
        - name: config
          configMap:
            name: {{ .Release.Name }}
        - name: secrets
          secret:
            secretName: {{ .Values.secretName | default .Release.Name }}
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
