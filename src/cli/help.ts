/** Defines the layout of all help texts by overriding methods of commander's Help class. */
import { Help, type HelpConfiguration, type Option } from '@commander-js/extra-typings';

/**
 * Maximum width of the left column, which holds the option and command names (commander calls them
 * terms). A longer name gets its own line, so that it does not narrow every description.
 */
const TERM_COLUMNS_MAX = 26;

const defaultHelp = Help.prototype;

/** The help configuration of every program: 80 columns, with `--help` and `--version` last. */
export const helpLayout: HelpConfiguration = {
  helpWidth: 80,

  visibleOptions(command) {
    const rank = ({ long = '' }: Option) => ['--help', '--version'].indexOf(long);
    return defaultHelp.visibleOptions.call(this, command).toSorted((a, b) => rank(a) - rank(b));
  },

  /** Moves the group of general options, which contains `--help`, to the end. */
  groupItems(all, visible, getHeading) {
    const groups = defaultHelp.groupItems(all, visible, getHeading);
    const general = groups.get('Options:');
    if (general) {
      groups.delete('Options:');
      groups.set('Options:', general);
    }
    return groups;
  },

  /** Aligns the long names, and shows the `=` that an optional value needs. */
  optionTerm: ({ flags, short }) => `${short ? '' : '    '}${flags.replace(' [', '[=')}`,

  /** Shows only the first paragraph. The remaining paragraphs appear in the manual page. */
  optionDescription(option) {
    const description = option.description.split('\n\n')[0]!;
    const summary = Object.assign(Object.create(option) as Option, { description });
    return defaultHelp.optionDescription.call(this, summary);
  },

  formatItem(term, termWidth, description, helper) {
    const width = Math.min(termWidth, TERM_COLUMNS_MAX);
    if (term.length <= width) {
      return defaultHelp.formatItem.call(this, term, width, description, helper);
    }
    return `  ${term}\n${defaultHelp.formatItem.call(this, '', width, description, helper)}`;
  },
};
