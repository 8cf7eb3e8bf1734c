/** The layout of all help texts, as overrides of commander's Help. */
import { Help, type HelpConfiguration, type Option } from '@commander-js/extra-typings';

/** A longer term gets a line of its own, so that it does not squeeze all descriptions. */
const TERM_COLUMNS_MAX = 26;

const base = Help.prototype;

export const helpLayout: HelpConfiguration = {
  helpWidth: 80,

  visibleOptions(command) {
    const rank = ({ long = '' }: Option) => ['--help', '--version'].indexOf(long);
    return base.visibleOptions.call(this, command).toSorted((a, b) => rank(a) - rank(b));
  },

  /** Moves the group with `--help` to the end. */
  groupItems(all, visible, getHeading) {
    const groups = base.groupItems(all, visible, getHeading);
    const general = groups.get('Options:');
    if (general && groups.delete('Options:')) groups.set('Options:', general);
    return groups;
  },

  /** Aligns the long names, and shows the `=` that an optional value needs. */
  optionTerm: ({ flags, short }) => `${short ? '' : '    '}${flags.replace(' [', '[=')}`,

  /** Shows only the first paragraph. The manual and the CLI reference have the others. */
  optionDescription(option) {
    const description = option.description.split('\n\n')[0]!;
    const summary = Object.assign(Object.create(option) as Option, { description });
    return base.optionDescription.call(this, summary);
  },

  formatItem(term, termWidth, description, helper) {
    const width = Math.min(termWidth, TERM_COLUMNS_MAX);
    if (term.length <= width) return base.formatItem.call(this, term, width, description, helper);
    return `  ${term}\n${base.formatItem.call(this, '', width, description, helper)}`;
  },
};
