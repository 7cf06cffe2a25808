import{a,b,c}from"./chunk-ZUVJ33Q2.js";import"./chunk-MKISYEJR.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
