import{a,b,c}from"./chunk-JS6QVSYW.js";import"./chunk-VF7GSH6S.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
