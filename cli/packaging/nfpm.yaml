# The .deb and .rpm packages. release.sh sets the variables; FILES has the contents of the archive.
name: tidelock
version: ${PACKAGE_VERSION}
version_schema: none
arch: ${ARCH}
section: database
maintainer: ${MAINTAINER}
license: Apache-2.0
description: |-
  replicated state machine that runs a Lua script
  Tidelock keeps the state of a program on several hosts by the Raft
  protocol, so that it survives the loss of some of them.

contents:
  - {expand: true, src: "${FILES}/tidelock", dst: /usr/bin/tidelock}
  - {type: symlink, src: ./tidelock, dst: /usr/bin/raft-node}
  - {type: symlink, src: ./tidelock, dst: /usr/bin/raft-client}
  - {expand: true, src: "${FILES}/tidelock.service", dst: /usr/lib/systemd/system/}
  - {expand: true, src: "${FILES}/tidelock.ini", dst: /etc/tidelock/, type: config|noreplace}
  - {expand: true, src: "${FILES}/man/*", dst: /usr/share/man/man1/}
  - {expand: true, src: "${FILES}/clients/*", dst: /usr/share/tidelock/clients/}
  - {expand: true, src: "${FILES}/docs", dst: /usr/share/doc/tidelock/docs, type: tree}
  - {expand: true, src: "${FILES}/examples", dst: /usr/share/doc/tidelock/examples, type: tree}
  - {expand: true, src: "${FILES}/README.md", dst: /usr/share/doc/tidelock/}
  - {expand: true, src: "${FILES}/api.proto", dst: /usr/share/doc/tidelock/}
  - {expand: true, src: "${FILES}/LICENSE", dst: /usr/share/doc/tidelock/copyright}

  - expand: true
    src: ${FILES}/completion/tidelock.bash
    dst: /usr/share/bash-completion/completions/tidelock
  - {type: symlink, src: ./tidelock, dst: /usr/share/bash-completion/completions/raft-node}
  - {type: symlink, src: ./tidelock, dst: /usr/share/bash-completion/completions/raft-client}
  - expand: true
    src: ${FILES}/completion/tidelock.fish
    dst: /usr/share/fish/vendor_completions.d/
  - {type: symlink, src: tidelock.fish, dst: /usr/share/fish/vendor_completions.d/raft-node.fish}
  - {type: symlink, src: tidelock.fish, dst: /usr/share/fish/vendor_completions.d/raft-client.fish}
  - expand: true
    src: ${FILES}/completion/tidelock.zsh
    dst: /usr/share/zsh/vendor-completions/_tidelock
    packager: deb
  - expand: true
    src: ${FILES}/completion/tidelock.zsh
    dst: /usr/share/zsh/site-functions/_tidelock
    packager: rpm

scripts:
  postinstall: cli/packaging/postinstall.sh
  preremove: cli/packaging/preremove.sh
  postremove: cli/packaging/postremove.sh

overrides:
  deb:
    depends: [passwd]
    recommends: [ca-certificates]
  rpm:
    depends: [/usr/sbin/useradd]
    recommends: [ca-certificates]
