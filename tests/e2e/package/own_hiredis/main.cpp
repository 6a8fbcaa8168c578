int probe();

int main() { return probe(); }
