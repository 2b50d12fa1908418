using MultiDc.Client;

#pragma warning disable IDE0044, IDE1006 // These types are what applications write.

namespace MultiDc.TestingHost.Tests;

public sealed partial class ValueVersionTests
{
    private const int Seeds = 30;
    private const int StepsOfSeed = 40;

    private enum OldStage { Open, Paid }

    private enum NewStage { Open, Paid, Refunded }

    /// <summary>
    /// The versions differ by added, removed, renamed and reordered members, an initial value and an enum. After each step, both must read
    /// what a model with all members has.
    /// </summary>
    [Fact]
    public async Task Two_versions_that_update_alternately_lose_nothing()
    {
        var refusals = 0;
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var random = new Random(seed);
            var model = new Model();
            await Data.PutValueAsync(Key, new OldOrder());
            for (var step = 1; step <= StepsOfSeed; step++)
            {
                var (change, place, inTransaction) = (random.Next(8), random.Next(100), random.Next(2) == 0);
                try
                {
                    await (step % 2 == 0
                        ? UpdateAsync<OldOrder>(inTransaction, order => order.Change(change, place, step))
                        : UpdateAsync<NewOrder>(inTransaction, order => order.Change(change, place, step)));
                    model.Change(isOld: step % 2 == 0, change, place, step);
                }
                catch (ArgumentException) when (change == Model.ReplaceLine)
                {
                    refusals++;
                }

                var (old, later) = (await Data.GetValueAsync<OldOrder>(Key), await Data.GetValueAsync<NewOrder>(Key));
                Assert.Equal($"seed {seed}, step {step}: {model}", $"seed {seed}, step {step}: {Model.Describe(old!, later!)}");
            }
        }

        Assert.InRange(refusals, 1, Seeds * StepsOfSeed / 8);
    }

    private Task UpdateAsync<T>(bool inTransaction, Func<T, T> change) => inTransaction
        ? Data.TransactAsync(async tx => tx.PutValue(Key, change((await tx.GetValueAsync<T>(Key))!)))
        : Data.UpdateAsync<T>(Key, present => change(present!));

    private sealed class Model
    {
        public const int SetOwn = 0;
        public const int Pay = 1;
        public const int AddLine = 2;
        public const int RemoveLine = 3;
        public const int ChangeLine = 4;
        public const int ReplaceLine = 5;
        public const int Reverse = 6;
        public const int Archive = 7;

        private readonly List<(int Count, int Note, int Discount)> lines = [];
        private readonly SortedDictionary<int, (int Count, int Note, int Discount)> archive = [];
        private int fax;
        private int phone;
        private int balance;
        private int stage;

        public static string Describe(OldOrder old, NewOrder later) => string.Join(
            ' ', old.Fax, later.Phone, old.ShowPrivate(), later.ShowPrivate(), (int)later.Stage,
            string.Concat(old.Lines.Zip(later.Lines, Join)),
            string.Concat(old.Archive.OrderBy(static one => one.Key).Select(one => Join(one.Value, later.Archive[one.Key]))));

        public void Change(bool isOld, int change, int place, int number)
        {
            var at = lines.Count == 0 ? -1 : place % lines.Count;
            switch (change)
            {
                case SetOwn when isOld:
                    fax = number;
                    break;
                case SetOwn:
                    (phone, stage) = (number, (int)NewStage.Refunded);
                    break;
                case Pay:
                    balance += number;
                    break;
                case AddLine:
                    lines.Insert(Math.Max(at, 0), isOld ? (number, number, 0) : (number, 0, number));
                    break;
                case RemoveLine when at >= 0:
                    lines.RemoveAt(at);
                    break;
                case ChangeLine or ReplaceLine when at >= 0:
                    lines[at] = isOld ? (number, number, lines[at].Discount) : (number, lines[at].Note, number);
                    break;
                case Reverse:
                    lines.Reverse();
                    break;
                case Archive when at >= 0:
                    archive[number] = lines[at];
                    lines.RemoveAt(at);
                    break;
            }
        }

        public override string ToString() =>
            string.Join(' ', fax, phone, (balance, 19), (balance, 19), stage, string.Concat(lines), string.Concat(archive.Values));

        private static (int Count, int Note, int Discount) Join(OldLine old, NewLine later) => (later.Count, old.Note, later.Discount);
    }

    private abstract record OrderOf<TLine>
        where TLine : class
    {
        public List<TLine> Lines { get; init; } = [];

        public Dictionary<int, TLine> Archive { get; init; } = [];

        protected void ChangeLines(int change, int place, int number, Func<TLine?, TLine> copy, Func<TLine, TLine> set)
        {
            var at = Lines.Count == 0 ? -1 : place % Lines.Count;
            switch (change)
            {
                case Model.AddLine:
                    Lines.Insert(Math.Max(at, 0), set(copy(null)));
                    break;
                case Model.RemoveLine when at >= 0:
                    Lines.RemoveAt(at);
                    break;
                case Model.ChangeLine when at >= 0:
                    set(Lines[at]);
                    break;
                case Model.ReplaceLine when at >= 0:
                    Lines[at] = set(copy(Lines[at]));
                    break;
                case Model.Reverse:
                    Lines.Reverse();
                    break;
                case Model.Archive when at >= 0:
                    Archive[number] = Lines[at];
                    Lines.RemoveAt(at);
                    break;
            }
        }
    }

    private sealed record OldOrder : OrderOf<OldLine>
    {
        private int balance;
        private int tax = 19;

        public int Fax { get; init; }

        public OldStage Stage { get; init; }

        public (int Balance, int Tax) ShowPrivate() => (balance, tax);

        public OldOrder Change(int change, int place, int number)
        {
            balance += change == Model.Pay ? number : 0;
            ChangeLines(change, place, number, static line => (line ?? new()) with { }, line => line.Set(number));
            return change == Model.SetOwn ? this with { Fax = number } : this;
        }
    }

    private sealed record NewOrder : OrderOf<NewLine>
    {
        private int tax = 21;
        private int _balance;

        public NewStage Stage { get; init; }

        public int Phone { get; init; }

        public (int Balance, int Tax) ShowPrivate() => (_balance, tax);

        public NewOrder Change(int change, int place, int number)
        {
            _balance += change == Model.Pay ? number : 0;
            ChangeLines(change, place, number, static line => (line ?? new()) with { }, line => line.Set(number));
            return change == Model.SetOwn ? this with { Phone = number, Stage = NewStage.Refunded } : this;
        }
    }

    private sealed record OldLine
    {
        public int Count { get; set; }

        public int Note { get; set; }

        public OldLine Set(int number)
        {
            Count = Note = number;
            return this;
        }
    }

    private sealed record NewLine
    {
        public int Discount { get; set; }

        public int Count { get; set; }

        public NewLine Set(int number)
        {
            Count = Discount = number;
            return this;
        }
    }
}
