import"./chunk-KFI22FOS.js";
