using static MultiDc.Trials.Svg;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>The samples as an SVG picture: a panel for each measure, a line for each process, and a band for each fault.</summary>
internal static class SoakPlot
{
    private const int Left = 60;
    private const int Top = 64;
    private const int PanelWidth = 940;
    private const int PanelHeight = 120;
    private const int PanelGap = 52;
    private const int LegendWidth = 140;

    private static readonly (string Word, string Colour)[] Bands =
        [("cut", "#fde68a"), ("kill", "#fecaca"), ("restart", "#dbeafe"), ("clock", "#dcfce7")];

    public static void Write(TextWriter output, IReadOnlyList<Sample> samples, IReadOnlyList<MadeFault> faults)
    {
        var panels = samples.GroupBy(static sample => sample.Measure).OrderBy(static panel => panel.Key).ToArray();
        string[] names = [.. samples.Select(static sample => sample.Of).Distinct()];
        var seconds = samples.Select(static sample => sample.Seconds).Concat(faults.Select(static f => f.HealedAt / 1e9)).Append(1).Max();
        Begin(output, Left + PanelWidth + LegendWidth, Top + (panels.Length * (PanelHeight + PanelGap)));
        Text(output, Left, 24, "multidc drill soak", "font-weight=\"bold\" font-size=\"14\"");
        foreach (var (at, (name, colour)) in names.Select(name => (name, ColourOf(names, name))).Concat(Bands).Index())
        {
            Box(output, Left + PanelWidth + 16, Top + (at * 20), 12, 12, colour);
            Text(output, Left + PanelWidth + 34, Top + (at * 20) + 11, name);
        }

        foreach (var (at, panel) in panels.Index())
        {
            var top = Top + (at * (PanelHeight + PanelGap));

            // A restart during a clock step is drawn on top of it.
            foreach (var fault in faults.OrderBy(static each => each.BeganAt))
            {
                var (from, to) = (XOf(fault.BeganAt / 1e9, seconds), XOf(fault.HealedAt / 1e9, seconds));
                var band = Bands.First(band => fault.What.Contains(band.Word, StringComparison.Ordinal));
                Box(output, from, top, to - from, PanelHeight, band.Colour);
            }

            WritePanel(output, panel, names, top, seconds);
        }

        output.WriteLine("</svg>");
    }

    private static void WritePanel(TextWriter output, IGrouping<Measure, Sample> panel, string[] names, int top, double seconds)
    {
        // A fault makes latencies a thousand times as long.
        var isLogarithmic = panel.Key is Measure.P50Ms or Measure.P99Ms;
        var greatest = Math.Max(1, panel.Max(HeightOf));
        var step = isLogarithmic ? 1 : StepOf(greatest / 4);
        var steps = Math.Ceiling(greatest / step);
        Text(output, Left, top - 10, Sample.Describe(panel.Key), "font-weight=\"bold\"");
        for (var line = 0; line <= steps; line++)
        {
            var y = (int)YOf(line * step);
            Box(output, Left, y, PanelWidth, 0.5, "#c4c4c4");
            Text(output, Left - 6, y + 4, Number(isLogarithmic ? Math.Pow(10, line) : line * step), "text-anchor=\"end\"");
        }

        for (var minute = 0.0; minute * 60 <= seconds; minute += StepOf(Math.Max(0.1, seconds / 60 / 12)))
        {
            Text(output, (int)XOf(minute * 60, seconds), top + PanelHeight + 16, $"{Number(minute)} min", "text-anchor=\"middle\"");
        }

        foreach (var series in panel.GroupBy(static sample => (sample.Of, sample.ProcessId)))
        {
            var points = series.Select(sample => $"{Number(XOf(sample.Seconds, seconds))},{Number(YOf(HeightOf(sample)))}");
            output.WriteLine($"""<polyline fill="none" stroke="{ColourOf(names, series.Key.Of)}" points="{string.Join(' ', points)}"/>""");
        }

        double HeightOf(Sample sample) => isLogarithmic ? Math.Log10(Math.Max(1, sample.Value)) : sample.Value;

        double YOf(double height) => top + (PanelHeight * (1 - (height / (steps * step))));
    }

    private static double XOf(double at, double seconds) => Left + (PanelWidth * at / seconds);

    // The next of 1, 2, 5, 10, 20 and so on.
    private static double StepOf(double least)
    {
        var power = Math.Pow(10, Math.Floor(Math.Log10(least)));
        return power * ((least / power) switch { <= 1 => 1, <= 2 => 2, <= 5 => 5, _ => 10 });
    }

    private static void Box(TextWriter output, double x, int y, double width, double height, string colour) =>
        output.WriteLine($"""<rect x="{Number(x)}" y="{y}" width="{Number(width)}" height="{Number(height)}" fill="{colour}"/>""");
}
