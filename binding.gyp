{
  'targets': [
    {
      'target_name': 'lograft',
      'sources': [
        'native/addon.cc',
        'native/bind/args.cc',
        'native/bind/beacon_bind.cc',
        'native/bind/bytes_bind.cc',
        'native/bind/env_state.cc',
        'native/bind/files_bind.cc',
        'native/bind/records_bind.cc',
        'native/bind/sockets_bind.cc',
        'native/bind/sync_bind.cc',
        'native/core/batch.cc',
        'native/core/batch_check.cc',
        'native/core/crc32c.cc',
        'native/core/frame_reader.cc',
        'native/core/json.cc',
        'native/core/outbound.cc',
        'native/core/read_ahead.cc',
        'native/core/record_blocks.cc',
        'native/core/record_cutter.cc',
        'native/core/record_teller.cc',
        'native/core/socket_cold.cc',
        'native/core/socket_io.cc',
        'native/core/socket_layer.cc',
        'native/core/socket_open.cc',
        'native/core/stall_beacon.cc',
        'native/core/sync_queue.cc',
        'native/platform/generic.cc',
        'native/platform/linux.cc',
        'native/platform/posix.cc',
      ],
      'include_dirs': ['<!(node -p "require(\'node-addon-api\').include_dir")'],
      'defines': ['NAPI_VERSION=8', 'NAPI_DISABLE_CPP_EXCEPTIONS'],
      'cflags': ['-Wall', '-Wextra', '-fvisibility=hidden'],
      'cflags_cc': [
        '-std=c++17',
        '-O3',
        '-Werror=return-type',
        '-Werror=uninitialized',
        '-Werror=switch',
        '-Werror=format',
        '-Werror=unused-result',
      ],
      'conditions': [
        ['OS=="linux"', {
          'variables': {
            # Only the bare name comes back where there is none (Fedora has it in a package of its
            # own); then the system's shared one has to do.
            'static_runtime': '<!(${CXX:-g++} -print-file-name=libstdc++.a)',
          },
          'ldflags': ['-Wl,--version-script=<(module_root_dir)/native/exports.map'],
          'conditions': [
            ['static_runtime!="libstdc++.a"', {
              # An older Linux has an older C++ runtime. This way none is needed, and what is unused
              # goes, with the new functions of glibc that it asks for.
              'ldflags': ['-static-libstdc++', '-Wl,--gc-sections'],
            }],
          ],
        }],
      ],
      'xcode_settings': {
        'CLANG_CXX_LANGUAGE_STANDARD': 'c++17',
        'GCC_OPTIMIZATION_LEVEL': '3',
        'GCC_SYMBOLS_PRIVATE_EXTERN': 'YES',
        'MACOSX_DEPLOYMENT_TARGET': '11.0',
      },
    },
  ],
}
