import"./chunk-XVI4NBYF.js";
