libcrypto = dependency('libcrypto', version: '>=3.0')
jansson = dependency('jansson')
libuv = dependency('libuv')

# The top folders, from the lowest to the highest. A folder may use only what comes before it. tools/check-layers has the exact rule.
subdir('base')
subdir('base/yaml')

subdir('os')

subdir('net')
subdir('net/grpc')

subdir('daemon')

subdir('store')

subdir('containers')

subdir('units/file')
subdir('units/supervisor')

subdir('cluster/invitation')
subdir('cluster/rules')
subdir('cluster')
subdir('cluster/assemble')

subdir('host/boot')
subdir('host/update')
subdir('host/installer')

subdir('fleet')

subdir('client/context')
subdir('client/fleet')
subdir('client/docker')

subdir('app/compose')
subdir('app/model')
subdir('app/report')
subdir('app/rollout')
subdir('app/draft')
subdir('app/deploy-key')
subdir('app/deploy')
subdir('app/runner')

subdir('data/copier')
subdir('data/offsite')
subdir('data/drill')

subdir('monitoring/status/model')
subdir('monitoring/notify')
subdir('monitoring/status')
subdir('monitoring/status/console')
subdir('monitoring/notify/service')
subdir('monitoring/dashboard')

subdir('local')

subdir('cli')
subdir('cli/gate/service')
