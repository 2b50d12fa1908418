interface Props<T> { name: string; options: readonly (readonly [T, string])[]; value: T; onChange: (value: T) => void }

/** A few buttons of which one is pressed. */
export function Choice<T>({ name, options, value, onChange }: Props<T>) {
  return (
    <div class="choice" role="group" aria-label={name}>
      {options.map(([option, text]) => (
        <button key={text} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>{text}</button>
      ))}
    </div>
  );
}
