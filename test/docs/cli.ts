/** Generated sections of docs/cli.md, from the command tree. */
import { Command } from 'commander';
import { program } from '#src/cli/command-tree.js';
import { addSecurityOptions, SECURITY_HEADING } from '#src/cli/security/security-options.js';
import { code, type Sections, table } from './markdown.js';

export function cliSections(): Sections {
  const commands = leaves(program);
  const index = commands.map((command) => {
    const name = fullName(command);
    return [`[${code(name)}](#${name.replaceAll(' ', '-')})`, command.description()];
  });
  return {
    index: table(['Command', 'Description'], index),
    'global options': optionTable(program),
    'security options': optionTable(addSecurityOptions(new Command()), SECURITY_HEADING),
    commands: commands.map(commandSection).join('\n\n'),
  };
}

export function leaves(command: Command): Command[] {
  return command.commands.length === 0 ? [command] : command.commands.flatMap(leaves);
}

export function fullName(command: Command): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`;
}

function commandSection(command: Command): string {
  const summary = `${code(command.createHelp().commandUsage(command))}: ${command.description()}.`;
  return `### ${fullName(command)}\n\n${summary}\n\n${optionTable(command)}`.trimEnd();
}

function optionTable(command: Command, heading?: string): string {
  const help = command.createHelp();
  const rows = command.options
    .filter(({ helpGroupHeading }) => helpGroupHeading === heading)
    // The page mentions this alias once instead of under every command.
    .filter(({ hidden, long }) => !hidden && long !== '--bootstrap-server')
    .map((option) => [
      code(option.flags),
      help.optionDescription(option) + (option.mandatory ? ' (required)' : ''),
    ]);
  return rows.length === 0 ? '' : table(['Option', 'Description'], rows);
}
